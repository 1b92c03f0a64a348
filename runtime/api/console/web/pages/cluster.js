// SPDX-License-Identifier: Apache-2.0
// Cluster nodes, replica lag and connector placement.
import { getCluster } from '../data/api.js';
import { byName } from '../data/health.js';
import { sum } from '../data/monitor.js';
import { h } from '../ui/dom.js';
import { exact } from '../ui/format.js';
import { connectorLink } from '../ui/links.js';
import { polled } from '../ui/regions.js';
import { badge, card, emptyState, facts, muted, notice, pageHeader, prose, row, stack, table } from '../ui/widgets.js';

/** @type {Record<string, Tone | undefined>} */
const TONES = { up: 'good', primary: 'good', backup: 'idle', unreachable: 'bad', disk_full: 'bad' };

/** @param {string} state */
const stateBadge = (state) => badge(TONES[state] ?? 'warn', state);

/** @param {Cluster} cluster */
function healthNotice({ name, node, healthy, quorum, problems, backend }) {
  const view = `As seen by ${node}.`;
  if (healthy) return notice('good', `Cluster ${name} is healthy`, view);
  if (backend) return notice(quorum ? 'warn' : 'bad', quorum ? `Cluster ${name} is degraded` : 'Cannot reach Kafka', view, ...problems);
  if (quorum) return notice('warn', `Cluster ${name} is degraded`, `${view} A majority of the nodes is reachable.`, ...problems.map(prose));
  return notice('bad', `Cluster ${name} has no quorum`, `${view} Writes wait until a majority of the nodes is back.`, ...problems.map(prose));
}

/** @param {ClusterMember} member @param {Cluster} cluster */
function memberCard(member, cluster) {
  const known = member.state !== 'unreachable';
  const connectors = exact(cluster.connectors.filter(({ node }) => node === member.name).length);
  return card(row(member.name, stateBadge(member.state)), facts(cluster.backend ? { Connectors: connectors } : {
    Address: member.address,
    Connectors: connectors,
    Primaries: known ? exact(member.primaries) : 'unknown',
    'Replica lag': known ? exact(member.lag) : 'unknown',
  }));
}

/** One row per replicated log, with the largest lag first. @param {ClusterMember[]} members */
function replicaTable(members) {
  const lag = (/** @type {string} */ log) => sum(members.map(({ replicas }) => replicas[log]?.lag ?? 0));
  const logs = [...new Set(members.flatMap(({ replicas }) => Object.keys(replicas)))];
  /** @type {[string, (log: string) => Child][]} */
  const columns = members.map(({ name, replicas }) => [name, (log) => {
    const replica = replicas[log];
    return replica ? row(stateBadge(replica.state), muted(`lag ${exact(replica.lag)}`)) : muted('unknown');
  }]);
  return table(logs.sort((a, b) => Number(lag(b) - lag(a)) || byName(a, b)), [['Log', (log) => log], ...columns]);
}

/** @param {Cluster | null} cluster */
function clusterView(cluster) {
  if (!cluster) {
    return emptyState('This is a standalone node', 'A cluster of three or five nodes replicates topics and fails connectors over.',
      prose('To form one, add `[cluster]` to sluice.toml and run `sluice cluster grow`.'));
  }
  return [
    healthNotice(cluster),
    h('div', { class: 'columns' }, cluster.members.map((member) => memberCard(member, cluster))),
    !cluster.backend && [h('h2', {}, 'Replicas'), replicaTable(cluster.members)],
    cluster.connectors.length > 0 && [h('h2', {}, 'Placement'), table(cluster.connectors, [
      ['Connector', ({ key }) => connectorLink(key)],
      ['Node', ({ node }) => node ?? badge('warn', 'unassigned')],
      ['Standby', ({ pinned, standby }) => (pinned ? 'none (pinned)' : standby.join(', ') || 'none')],
    ])],
  ];
}

/** @param {AbortSignal} signal */
export function clusterPage(signal) {
  return stack(pageHeader('Cluster', 'Nodes, replicas and where connectors run'), polled(signal, async () => clusterView(await getCluster())));
}
