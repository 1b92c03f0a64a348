// SPDX-License-Identifier: Apache-2.0
// One connector: its heading, actions and tabs.
import { api, connectorPath } from '../data/api.js';
import { healthOf } from '../data/health.js';
import { monitor } from '../data/monitor.js';
import { session } from '../data/session.js';
import { openSeekDialog } from '../forms/seek.js';
import { button } from '../ui/controls.js';
import { showFailure, toast } from '../ui/dialogs.js';
import { h, render } from '../ui/dom.js';
import { connectorHref, jobLink, topicLink } from '../ui/links.js';
import { badge, navLinks, pageHeader, row, stack } from '../ui/widgets.js';
import { deadLettersTab } from './connector_dead_letters.js';
import { definitionTab } from './connector_definition.js';
import { logsTab } from './connector_logs.js';
import { statusTab } from './connector_status.js';

const TOPIC_LINKS_MAX = 3;
const TABS = [
  { path: '', label: 'Status', create: statusTab },
  { path: 'dead-letters', label: 'Dead letters', create: deadLettersTab },
  { path: 'logs', label: 'Logs', create: logsTab },
  { path: 'definition', label: 'Definition', create: definitionTab },
];

/** @param {Connector} connector */
function actions(connector) {
  const action = (/** @type {string} */ verb, /** @type {string} */ done) => button(verb, async () => {
    await api.post(`${connectorPath(connector.key)}/${verb.toLowerCase()}`).then(() => toast(`${done} ${connector.key}.`), showFailure);
    monitor.refresh();
  });
  return [
    connector.state === 'paused' ? action('Resume', 'Resumed') : action('Pause', 'Paused'),
    action('Restart', 'Restarted'),
    connector.type === 'sink' && button('Seek…', () => openSeekDialog(connector)),
  ];
}

/** @param {Connector} connector */
function summary(connector) {
  const { plugin, node, type, topics, job } = connector;
  const { tone, label } = healthOf(connector);
  return row(badge(tone, label), badge('idle', connector.unavailable ? 'unavailable' : connector.state),
    h('span', {}, plugin, node && ` on ${node}`, topics.length > 0 && (type === 'sink' ? ' reads ' : ' writes '),
      topics.slice(0, TOPIC_LINKS_MAX).map((name, index) => [index > 0 && ', ', topicLink(name)]),
      topics.length > TOPIC_LINKS_MAX && ` and ${topics.length - TOPIC_LINKS_MAX} more`, job && [' in the job ', jobLink(job)]));
}

/** @param {string} key @param {string} tabPath @param {AbortSignal} signal */
export function connectorPage(key, tabPath, signal) {
  const heading = h('div', {}, pageHeader(key, ''));
  monitor.watch(signal, () => {
    const connector = monitor.connectors.get(key);
    render(heading, pageHeader(key, connector && summary(connector), connector?.type && session.isAdmin && actions(connector)));
  });
  const tab = TABS.find(({ path }) => path === tabPath) ?? TABS[0];
  const labels = Object.fromEntries(TABS.map(({ path, label }) => [connectorHref(key, path), label]));
  const tabs = h('nav', { class: 'tabs', 'aria-label': 'Connector' }, navLinks(labels, connectorHref(key, tab.path)));
  return stack(heading, tabs, tab.create(key, signal));
}
