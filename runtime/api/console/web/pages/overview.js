// SPDX-License-Identifier: Apache-2.0
// The first page: totals, the connectors that need attention, and all pipelines.
/** @import { LiveConnector } from '../data/monitor.js' */
import { byHealth, healthOf, isLagKnown, needsAttention } from '../data/health.js';
import { monitor, sum } from '../data/monitor.js';
import { groupPipelines } from '../data/pipelines.js';
import { session } from '../data/session.js';
import { matches, searchBox } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { flowDiagram } from '../ui/flow.js';
import { age, compact, duration, plural, rate } from '../ui/format.js';
import { connectorHref } from '../ui/links.js';
import { monitored } from '../ui/regions.js';
import { badge, emptyState, muted, pageHeader, prose, stack, stats } from '../ui/widgets.js';

const ALERTS_MAX = 4;

/** @param {LiveConnector[]} connectors */
const unhealthy = (connectors) => connectors.filter((connector) => healthOf(connector).problem).sort(byHealth);

/** @param {LiveConnector[]} connectors */
function headline(connectors) {
  const troubled = connectors.filter(needsAttention).length;
  const all = plural(connectors.length, 'connector');
  if (troubled) return `${troubled} of ${all} ${troubled === 1 ? 'needs' : 'need'} attention`;
  return connectors.length ? `${connectors.filter(({ state }) => state === 'running').length} of ${all} running` : 'The daemon is running';
}

/** @param {LiveConnector[]} connectors */
function totalRate(connectors) {
  const rates = connectors.flatMap(({ history }) => history.rate ?? []);
  return rate(rates.length ? rates.reduce((a, b) => a + b) : null);
}

/** @param {LiveConnector[]} connectors */
function totals(connectors) {
  const { source = [], sink = [] } = Object.groupBy(connectors, ({ type }) => type ?? 'invalid');
  const behind = Math.max(0, ...sink.map((connector) => connector.lag_seconds));
  const delay = behind < 1 ? 'under a second' : `up to ${duration(behind)} behind`;
  const unknown = unhealthy(sink).filter((connector) => !isLagKnown(connector)).length;
  const dead = connectors.map((connector) => connector.dead_lettered).filter(Boolean);
  return stats(
    ['Records in', totalRate(source), `from ${plural(source.length, 'source')}`],
    ['Records out', totalRate(sink), `to ${plural(sink.length, 'sink')}`],
    ['Lag', compact(sum(sink.map((connector) => connector.lag_records))), unknown ? `unknown for ${plural(unknown, 'sink')}` : delay],
    ['Dead-lettered', compact(sum(dead)), dead.length ? `so far, by ${plural(dead.length, 'connector')}` : 'no rejected records']);
}

/** @param {LiveConnector[]} connectors */
function alerts(connectors) {
  const links = connectors.slice(0, ALERTS_MAX).map((connector) => {
    const { tone, label, problem } = healthOf(connector);
    const state = connector.state !== 'running' && `${connector.state} for ${age(connector.since)}`;
    return h('a', { class: `alert ${tone}`, href: connectorHref(connector.key) }, badge(tone, label), h('strong', {}, connector.key),
      h('span', { class: 'cause' }, problem), muted(connector.unavailable ? 'unavailable' : state));
  });
  return h('div', { class: 'alerts' }, links, connectors.length > ALERTS_MAX && muted(`${connectors.length - ALERTS_MAX} more are marked below.`));
}

/** @param {HTMLInputElement} search */
function overview(search) {
  const all = [...monitor.connectors.values()];
  if (!all.length) {
    return emptyState('No connectors yet', 'A source writes records to a topic, and a sink delivers them from there.',
      prose('Create a job here, or add a file to `connectors.d` and run `sluice reload`.'));
  }
  const shown = all.filter(({ key, plugin, state, health, topics }) => matches(search, key, plugin, state, health, ...topics));
  if (!shown.length) return emptyState('No connector matches', 'The filter searches names, plugins, states, health and topics.');
  return [totals(shown), alerts(unhealthy(shown)), flowDiagram(groupPipelines(shown))];
}

/** @param {AbortSignal} signal */
export function overviewPage(signal) {
  const search = searchBox('Filter connectors');
  const subtitle = new Text();
  monitor.watch(signal, () => {
    subtitle.data = headline([...monitor.connectors.values()]);
  });
  const create = session.isAdmin && [
    h('a', { class: 'button', href: '#/new' }, 'New connector'), h('a', { class: 'button primary', href: '#/new-job' }, 'New job')];
  return stack(pageHeader('Overview', subtitle, search, create), monitored(signal, () => overview(search), search));
}
