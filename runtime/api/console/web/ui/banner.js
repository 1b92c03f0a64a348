// SPDX-License-Identifier: Apache-2.0
// The notices above every page.
import { conditions } from '../data/conditions.js';
import { monitor } from '../data/monitor.js';
import { h, render } from './dom.js';
import { connectorLink } from './links.js';
import { errorNotice, notice, prose, stack } from './widgets.js';

const LINES_MAX = 4;

/** @type {Record<string, string | undefined>} */
const NODE_STATES = { unreachable: 'is unreachable', disk_full: 'has a full disk', catching_up: 'is catching up', stopping: 'is stopping' };

/** @param {Child[]} lines */
const firstLines = (lines) => [...lines.slice(0, LINES_MAX), lines.length > LINES_MAX && `and ${lines.length - LINES_MAX} more`];

/** @param {Cluster} cluster */
function clusterNotice({ name, quorum, backend, members, problems }) {
  const nodes = members.filter(({ state }) => state !== 'up').map((node) => `Node ${node.name} ${NODE_STATES[node.state] ?? node.state}.`);
  const lines = firstLines([nodes.join(' '), ...problems.map(prose)].filter(Boolean));
  const link = (/** @type {string} */ title) => h('a', { href: '#/cluster' }, title);
  if (quorum) return notice('warn', link(`Cluster ${name} is degraded`), ...lines);
  return notice('bad', link(backend ? 'Cannot reach Kafka' : `Cluster ${name} has no quorum`), ...lines);
}

function unavailableNotice() {
  const stopped = [...monitor.connectors.values()].filter(({ unavailable, enabled }) => unavailable && enabled);
  const title = stopped.length === 1 ? '1 connector runs nowhere' : `${stopped.length} connectors run nowhere`;
  return stopped.length > 0 && notice('bad', title, ...firstLines(stopped.map(({ key, unavailable }) => [connectorLink(key), `: ${unavailable}`])));
}

function notices() {
  const { cluster, problems } = conditions;
  const all = [
    monitor.error !== null && errorNotice(monitor.error, monitor.loaded && 'The figures below may be out of date.'),
    ...problems.map(({ text, hint }) => notice('bad', text, prose(hint))),
    cluster && !cluster.healthy && clusterNotice(cluster),
    unavailableNotice(),
  ];
  return all.some(Boolean) && stack(all);
}

export function createBanner() {
  const banner = h('div', { class: 'banner', 'aria-live': 'polite' });
  for (const source of [monitor, conditions]) source.addEventListener('update', () => render(banner, notices()));
  return banner;
}
