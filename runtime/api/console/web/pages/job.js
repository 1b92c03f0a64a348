// SPDX-License-Identifier: Apache-2.0
// One job: its connectors and topics, and the actions that apply to all of them.
/** @import { LiveConnector } from '../data/monitor.js' */
import { api, connectorPath } from '../data/api.js';
import { byHealth, healthOf } from '../data/health.js';
import { monitor } from '../data/monitor.js';
import { connectorsOfJob, groupPipelines } from '../data/pipelines.js';
import { session } from '../data/session.js';
import { openDeleteJobDialog } from '../forms/delete_job.js';
import { button } from '../ui/controls.js';
import { showFailure, toast } from '../ui/dialogs.js';
import { h } from '../ui/dom.js';
import { flowDiagram } from '../ui/flow.js';
import { monitored } from '../ui/regions.js';
import { alerts, totals } from '../ui/summary.js';
import { badge, emptyState, pageHeader, row } from '../ui/widgets.js';

/** @param {string} name @param {LiveConnector[]} members */
function actions(name, members) {
  const enabled = members.filter((member) => member.type && member.enabled);
  const { paused = [], active = [] } = Object.groupBy(enabled, ({ state }) => (state === 'paused' ? 'paused' : 'active'));
  /** @param {string} verb @param {string} done @param {LiveConnector[]} chosen */
  const action = (verb, done, chosen) => chosen.length > 0 && button(verb, async () => {
    await Promise.all(chosen.map(({ key }) => api.post(`${connectorPath(key)}/${verb.toLowerCase()}`)))
      .then(() => toast(`${done} ${name}.`), showFailure);
    monitor.refresh();
  });
  return [
    action('Resume', 'Resumed', paused),
    action('Pause', 'Paused', active),
    action('Restart', 'Restarted', enabled),
    button('Delete…', () => openDeleteJobDialog(name, members).catch(showFailure)),
  ];
}

/** @param {string} name */
function jobView(name) {
  const members = connectorsOfJob(name, [...monitor.connectors.values()]);
  if (!members.length) return emptyState(`There is no job ${name}`, h('a', { href: '#/' }, 'Go to the overview'));
  const { tone, label } = healthOf(members.toSorted(byHealth)[0]);
  const summary = row(badge(tone, label), members[0].managed_by === 'file' ? 'Job from a file' : 'Job stored in the daemon');
  return [pageHeader(name, summary, session.isAdmin && actions(name, members)), totals(members), alerts(members),
    flowDiagram(groupPipelines(members), false)];
}

/** @param {string} name @param {AbortSignal} signal */
export const jobPage = (name, signal) => monitored(signal, () => jobView(name));
