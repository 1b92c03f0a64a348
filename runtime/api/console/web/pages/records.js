// SPDX-License-Identifier: Apache-2.0
// The record browser of one partition.
import { api, topicPath } from '../data/api.js';
import { partitionLog, readRecords } from '../data/logs.js';
import { monitor } from '../data/monitor.js';
import { session } from '../data/session.js';
import { openProduceDialog } from '../forms/produce.js';
import { openAddPartitionsDialog, openTopicOptionsDialog } from '../forms/topic.js';
import { button, searchBox, select } from '../ui/controls.js';
import { openDialog, showFailure } from '../ui/dialogs.js';
import { h } from '../ui/dom.js';
import { bytes, plural, rate, time } from '../ui/format.js';
import { topicHref } from '../ui/links.js';
import { Pager } from '../ui/pager.js';
import { fieldExcerpt, recordView } from '../ui/record.js';
import { loadedOnce } from '../ui/regions.js';
import { emptyState, muted, pageHeader, row, stack, table } from '../ui/widgets.js';
import { openSearchDialog } from './record_search.js';
import { retentionText } from './topics.js';

/** @param {StoredRecord[]} records @param {bigint | null} wanted the offset to highlight */
function recordTable(records, wanted) {
  if (!records.length) return emptyState('No records in this partition', 'New records appear here while the live tail is on.');
  return table(records, [
    ['Offset', ({ offset }) => h('button', { class: 'link', 'aria-current': BigInt(offset) === wanted && 'true' }, String(offset)), 'number'],
    ['Time (UTC)', (record) => time(record.timestamp), 'muted'],
    ['Key', (record) => fieldExcerpt(record, 'key'), 'mono short'],
    ['Payload', (record) => fieldExcerpt(record, 'payload'), 'mono fill'],
  ], (record) => openDialog(`Offset ${record.offset}`, muted(`Appended at ${record.timestamp}`), recordView(record)));
}

/** Accepts an offset, an RFC 3339 time, or a time as the table shows it. @param {string} topic @param {string} partition @param {string} text */
async function findOffset(topic, partition, text) {
  if (/^\d+$/.test(text)) return BigInt(text);
  const [record] = await readRecords(topic, { partition, limit: '1', time: text.replace(/^(\S+) ([\d:.]+)$/, '$1T$2Z') });
  if (!record) throw new Error(`This partition has no record at or after ${text}.`);
  return BigInt(record.offset);
}

/** @param {Topic} topic @param {string[]} position @param {AbortSignal} signal */
function browser({ name, partitions }, [given, offset = ''], signal) {
  const partition = given ?? String(partitions.find(({ records }) => records > 0)?.partition ?? 0);
  let wanted = /^\d+$/.test(offset) ? BigInt(offset) : null;
  const start = wanted === null ? 'tail' : { before: wanted + 1n };
  const pager = new Pager(partitionLog(name, partition), (records) => recordTable(records, wanted), signal, start);

  const picker = select('partition', partitions.map((_, index) => [String(index), `Partition ${index}`]));
  Object.assign(picker, { value: partition, ariaLabel: 'Partition', hidden: partitions.length === 1 });
  monitor.watch(signal, () => {
    const count = monitor.topics.get(name)?.partitions.length ?? 0;
    while (picker.length < count) picker.add(new Option(`Partition ${picker.length}`, String(picker.length)));
    picker.hidden = picker.length === 1;
  });
  picker.onchange = () => location.assign(topicHref(name, picker.value));

  const jump = searchBox('Go to offset or time');
  jump.onkeydown = ({ key }) => {
    if (key !== 'Enter' || !jump.value.trim()) return;
    findOffset(name, partition, jump.value.trim()).then((found) => {
      wanted = found;
      pager.go({ before: found + 1n });
    }, showFailure);
  };
  return stack(h('div', { class: 'row spread' }, row(picker, jump), pager.controls), pager.content);
}

/** @param {string} name @param {string[]} position optionally a partition, then an offset @param {AbortSignal} signal */
export function recordsPage(name, position, signal) {
  const subtitle = new Text();
  monitor.watch(signal, () => {
    const topic = monitor.topics.get(name);
    if (!topic) return;
    const size = `${plural(topic.records, 'record')} in ${plural(topic.partitions.length, 'partition')}`;
    const facts = [size, topic.bytes && bytes(topic.bytes), topic.history.rate && rate(topic.history.rate), retentionText(topic)];
    subtitle.data = facts.filter(Boolean).join(' · ');
  });
  /** A dialog gets the topic as it is now. @param {string} label @param {(topic: Topic) => void} open */
  const action = (label, open) => button(label, () => api.get(topicPath(name)).then(open, showFailure));
  const actions = [
    action('Search…', openSearchDialog),
    session.canProduce && action('Produce…', openProduceDialog),
    session.isAdmin && [action('Configure…', openTopicOptionsDialog), action('Add partitions…', openAddPartitionsDialog)],
  ];
  return stack(pageHeader(name, subtitle, actions), loadedOnce(async () => browser(await api.get(topicPath(name)), position, signal)));
}
