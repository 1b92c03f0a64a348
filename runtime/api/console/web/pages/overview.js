// SPDX-License-Identifier: Apache-2.0
// The first page: totals, the connectors that need attention, and all pipelines.
/** @import { LiveConnector } from '../data/monitor.js' */
import { needsAttention } from '../data/health.js';
import { monitor } from '../data/monitor.js';
import { groupPipelines } from '../data/pipelines.js';
import { session } from '../data/session.js';
import { matches, searchBox } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { flowDiagram } from '../ui/flow.js';
import { plural } from '../ui/format.js';
import { monitored } from '../ui/regions.js';
import { alerts, totals } from '../ui/summary.js';
import { emptyState, pageHeader, prose, stack } from '../ui/widgets.js';

/** @param {LiveConnector[]} connectors */
function headline(connectors) {
  const troubled = connectors.filter(needsAttention).length;
  const all = plural(connectors.length, 'connector');
  if (troubled) return `${troubled} of ${all} ${troubled === 1 ? 'needs' : 'need'} attention`;
  return connectors.length ? `${connectors.filter(({ state }) => state === 'running').length} of ${all} running` : 'The daemon is running';
}

/** @param {HTMLInputElement} search */
function overview(search) {
  const all = [...monitor.connectors.values()];
  if (!all.length) {
    return emptyState('No connectors yet', 'A source writes records to a topic, and a sink delivers them from there.',
      prose('Create a job here, or add a job file and run `sluice reload`.'));
  }
  const shown = all.filter(({ key, plugin, state, health, topics }) => matches(search, key, plugin, state, health, ...topics));
  if (!shown.length) return emptyState('No connector matches', 'The filter searches names, plugins, states, health and topics.');
  return [totals(shown), alerts(shown), flowDiagram(groupPipelines(shown))];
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
