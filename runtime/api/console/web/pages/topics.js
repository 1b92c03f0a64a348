// SPDX-License-Identifier: Apache-2.0
import { byName } from '../data/health.js';
import { monitor } from '../data/monitor.js';
import { matches, searchBox } from '../ui/controls.js';
import { bytes, duration, exact, rate } from '../ui/format.js';
import { topicLink } from '../ui/links.js';
import { monitored } from '../ui/regions.js';
import { badge, emptyState, pageHeader, sparkline, stack, table } from '../ui/widgets.js';

/** @param {Topic} topic */
function retentionText({ options: { retention } }) {
  const limits = [retention.age_ms && duration(retention.age_ms / 1000), retention.bytes && `${bytes(retention.bytes)} per partition`];
  return limits.filter(Boolean).join(' or ') || 'unlimited';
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
  return stack(pageHeader('Topics', 'Open a topic to browse its records. Empty dead-letter topics are hidden.', search),
    monitored(signal, () => topicTable(search), search));
}
