// SPDX-License-Identifier: Apache-2.0
// The consumer groups of Kafka clients: the list, and one group's partitions and members.
import { api, ApiError } from '../data/api.js';
import { byName } from '../data/health.js';
import { h } from '../ui/dom.js';
import { age, exact, plural } from '../ui/format.js';
import { topicLink } from '../ui/links.js';
import { polled } from '../ui/regions.js';
import { badge, emptyState, muted, notice, pageHeader, prose, row, stack, stats, table } from '../ui/widgets.js';

/** @param {string} name */
const groupPath = (name) => `groups/${encodeURIComponent(name)}`;

/** @param {ConsumerGroupSummary} group */
function groupBadge({ state }) {
  if (state === 'Stable') return badge('good', 'stable');
  return state === 'Empty' ? badge('idle', 'empty') : badge('warn', 'rebalancing');
}

/** @param {ConsumerGroupSummary} group */
const totalLag = (group) => exact(group.lag_records) + (group.unknown_lag_partitions ? '+' : '');

/** @param {Int64 | null} value */
const known = (value) => (value === null ? '–' : exact(value));

/** @param {Int64} count */
const expiredCell = (count) => (count ? badge('bad', exact(count)) : '0');

async function groupList() {
  /** @type {ConsumerGroupSummary[]} */
  let groups;
  try {
    ({ groups } = await api.get('groups'));
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== 'http.no_such_route') throw error;
    return emptyState('Kafka stores the consumer groups', "Use Kafka's tools to see them.");
  }
  if (!groups.length) return emptyState('No consumer groups yet', prose('A group appears when a Kafka client with a `group.id` connects.'));
  return table(groups.sort((a, b) => byName(a.name, b.name)), [
    ['Group', ({ name }) => h('a', { href: `#/${groupPath(name)}` }, name)],
    ['State', groupBadge],
    ['Topics', ({ topics }) => row(topics.map(topicLink))],
    ['Members', (group) => exact(group.member_count), 'number'],
    ['Lag', totalLag, 'number'],
    ['Expired', (group) => expiredCell(group.expired_records), 'number'],
  ]);
}

/** @param {ConsumerGroup} group */
function groupView(group) {
  const clients = new Map(group.members.map((member) => [member.member_id, member.instance_id ?? `${member.client_id} on ${member.host}`]));
  return [
    row(groupBadge(group), muted(`generation ${group.generation}`), group.protocol && muted(group.protocol)),
    group.expired_records > 0 && notice('bad', `Deleted before the group committed them: ${plural(group.expired_records, 'record')}`,
      "Raise the topics' retention, or make the consumers faster."),
    stats(['Lag', totalLag(group), 'records after the committed offsets'], ['Members', exact(group.member_count), group.protocol_type ?? '']),
    group.partitions.length > 0 && [h('h2', {}, 'Partitions'), table(group.partitions, [
      ['Topic', ({ topic }) => topicLink(topic)],
      ['Consumer', ({ member_id }) => clients.get(member_id ?? '') ?? muted('none')],
      ['Partition', ({ partition }) => exact(partition), 'number'],
      ['Committed', (partition) => known(partition.committed_offset), 'number'],
      ['End', (partition) => known(partition.next_offset), 'number'],
      ['Lag', (partition) => known(partition.lag_records), 'number'],
      ['Expired', (partition) => expiredCell(partition.expired_records), 'number'],
      ['Last commit', ({ committed_at }) => (committed_at ? `${age(committed_at)} ago` : '–'), 'number muted'],
    ])],
    group.members.length > 0 && [h('h2', {}, 'Members'), table(group.members, [
      ['Member', (member) => member.member_id],
      ['Instance', (member) => member.instance_id ?? '–'],
      ['Client', (member) => member.client_id],
      ['Host', (member) => member.host],
    ])],
  ];
}

/** @param {string | undefined} name @param {AbortSignal} signal */
export function groupsPage(name, signal) {
  if (!name) return stack(pageHeader('Consumer groups', 'Kafka clients that read topics, and their lag'), polled(signal, groupList));
  return stack(pageHeader(name, 'Consumer group'), polled(signal, async () => groupView(await api.get(groupPath(name)))));
}
