// SPDX-License-Identifier: Apache-2.0
import { byName } from '../data/health.js';
import { monitor } from '../data/monitor.js';
import { session } from '../data/session.js';
import { openCreateTopicDialog } from '../forms/topic.js';
import { button, matches, searchBox } from '../ui/controls.js';
import { bytes, duration, exact, rate } from '../ui/format.js';
import { topicLink } from '../ui/links.js';
import { monitored } from '../ui/regions.js';
import { badge, emptyState, pageHeader, sparkline, stack, table } from '../ui/widgets.js';

/** @param {Topic} topic */
export function retentionText({ options: { retention, cleanup } }) {
  if (cleanup === 'compact') return 'last record of each key';
  const limits = [retention.age_ms && duration(retention.age_ms / 1000), retention.bytes && `${bytes(retention.bytes)} per partition`];
  const hardLimit = retention.hard_bytes && `hard limit ${bytes(retention.hard_bytes)}`;
  const kept = limits.filter(Boolean).join(' or ') || 'keep everything';
  return [cleanup === 'compact,delete' && 'compacted', kept, hardLimit].filter(Boolean).join(', ');
}

/** @param {HTMLInputElement} search */
function topicTable(search) {
  const topics = [...monitor.topics.values()]
    .filter(({ name, records, problem }) => matches(search, name) && (!name.startsWith('dlq/') || records > 0 || problem))
    .sort((a, b) => byName(a.name, b.name));
  if (!topics.length) return emptyState(search.value ? 'No topic matches' : 'No topics yet', 'Connectors create their topics when they start.');
  return table(topics, [
    ['Topic', (topic) => [topicLink(topic.name), ' ', topic.problem && badge('bad', 'offline')]],
    ['Activity', (topic) => sparkline(topic.history)],
    ['Rate', (topic) => rate(topic.history.rate), 'number'],
    ['Records', (topic) => exact(topic.records), 'number'],
    ['Size', (topic) => bytes(topic.bytes), 'number'],
    ['Partitions', (topic) => exact(topic.partitions.length), 'number'],
    ['Retention', retentionText, 'number muted'],
  ]);
}

/** @param {AbortSignal} signal */
export function topicsPage(signal) {
  const search = searchBox('Filter topics');
  const create = session.isAdmin && button('New topic…', openCreateTopicDialog, 'primary');
  return stack(pageHeader('Topics', 'Open a topic to browse its records. Empty dead-letter topics are hidden.', search, create),
    monitored(signal, () => topicTable(search), search));
}
