// SPDX-License-Identifier: Apache-2.0
// Draws pipelines as sources → topics → sinks. All rows have one height, so the edges need no measuring.
/** @import { LiveConnector } from '../data/monitor.js' */
/** @import { Pipeline } from '../data/pipelines.js' */
import { healthOf, isLagKnown, urgency } from '../data/health.js';
import { monitor } from '../data/monitor.js';
import { h, svg } from './dom.js';
import { bytes, compact, plural, rate } from './format.js';
import { connectorHref, jobLink, topicHref } from './links.js';
import { badge, sparkline } from './widgets.js';

const CENTERED_ROWS_MAX = 5;
const ROOMY_ROWS_MAX = 12;

/** @param {Pipeline} pipeline */
const rowCount = ({ sources, topics, sinks }) => Math.max(sources.length, topics.length, sinks.length);

/** @param {LiveConnector} connector */
function countText(connector) {
  if (!connector.type) return 'invalid definition';
  if (connector.type === 'source') return `${compact(connector.out)} total`;
  return isLagKnown(connector) ? `lag ${compact(connector.lag_records)}` : 'lag –';
}

/** @param {LiveConnector} connector */
function connectorNode(connector) {
  const { key, history, dead_lettered: dead } = connector;
  const { tone, label, problem } = healthOf(connector);
  return h('a', { class: `node ${tone}`, href: connectorHref(key), title: `${key}: ${problem || label}` },
    h('span', { class: 'name' }, h('strong', {}, key), tone !== 'good' && badge(tone, label),
      dead > 0 && h('span', { class: 'dense-only' }, `${compact(dead)} rejected`)),
    h('span', { class: 'detail' }, connector.plugin, dead > 0 && ` · ${compact(dead)} rejected so far`),
    sparkline(history),
    h('span', { class: 'rate' }, rate(history.rate)),
    h('span', { class: 'count' }, countText(connector)));
}

/** @param {string} name */
function topicNode(name) {
  const topic = monitor.topics.get(name);
  return h('a', { class: `node topic ${topic?.problem ? 'bad' : ''}`, href: topicHref(name), title: topic?.problem || name },
    h('span', { class: 'name' }, h('strong', {}, name), topic?.problem && badge('bad', 'offline')),
    h('span', { class: 'detail' }, topic ? plural(topic.records, 'record', compact) : 'not available yet'),
    h('span', { class: 'rate' }, rate(topic?.history.rate)),
    h('span', { class: 'count' }, topic && bytes(topic.bytes)));
}

/** @param {Pipeline} pipeline @param {'sources' | 'sinks'} side */
function edges(pipeline, side) {
  const rows = rowCount(pipeline);
  const firstY = (/** @type {unknown[]} */ column) => 0.5 + (rows <= CENTERED_ROWS_MAX ? (rows - column.length) / 2 : 0);
  const topicY = new Map(pipeline.topics.map((name, index) => [name, firstY(pipeline.topics) + index]));
  const [from, to] = side === 'sources' ? [0, 1] : [1, 0];
  const paths = pipeline[side].flatMap((connector, index) => {
    const { tone } = healthOf(connector);
    const style = urgency(tone) || connector.history.rate ? tone : 'idle';
    const y = firstY(pipeline[side]) + index;
    return connector.topics.map((name) => topicY.get(name))
      .map((end) => svg('path', { class: style, d: `M${from} ${y}C.5 ${y} .5 ${end} ${to} ${end}` }));
  });
  return h('div', { class: 'edges', 'aria-hidden': 'true' },
    svg('svg', { viewBox: `0 0 1 ${rows}`, preserveAspectRatio: 'none' }, paths.reverse()));
}

/** @param {Pipeline} pipeline */
function jobHeading({ sources, sinks }) {
  const jobs = [...new Set([...sources, ...sinks].flatMap(({ job }) => job ?? []))];
  return jobs.length > 0 && h('h2', {}, jobs.map((name, index) => [index > 0 && ', ', jobLink(name)]));
}

/** @param {Pipeline} pipeline @param {Child} heading */
function pipelineRow(pipeline, heading) {
  // An invalid definition is neither a source nor a sink, so it spans all columns.
  if (pipeline.sources[0]?.type === null) return h('div', { class: 'pipeline' }, heading, connectorNode(pipeline.sources[0]));
  const column = (/** @type {string} */ label, /** @type {Node[]} */ nodes) => h('div', { role: 'group', 'aria-label': label }, nodes);
  return h('div', { class: `pipeline ${rowCount(pipeline) <= CENTERED_ROWS_MAX ? 'centered' : ''}` }, heading,
    column('Sources', pipeline.sources.map(connectorNode)), edges(pipeline, 'sources'),
    column('Topics', pipeline.topics.map(topicNode)), edges(pipeline, 'sinks'),
    column('Sinks', pipeline.sinks.map(connectorNode)));
}

/** @param {Pipeline[]} pipelines */
export function flowDiagram(pipelines, namesJobs = true) {
  const rows = pipelines.reduce((total, pipeline) => total + rowCount(pipeline), 0);
  return h('section', { class: `card flow ${rows > ROOMY_ROWS_MAX ? 'dense' : ''}`, 'aria-label': 'Pipelines' },
    h('header', { 'aria-hidden': 'true' }, ['Sources', '→', 'Topics', '→', 'Sinks'].map((text) => h('span', {}, text))),
    pipelines.map((pipeline) => pipelineRow(pipeline, namesJobs && jobHeading(pipeline))));
}
