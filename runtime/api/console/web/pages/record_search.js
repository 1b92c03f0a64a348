// SPDX-License-Identifier: Apache-2.0
// The dialog that searches the keys and payloads of a topic.
import { api, topicPath } from '../data/api.js';
import { PAGE_SIZE } from '../data/logs.js';
import { field, form, submitButton } from '../ui/controls.js';
import { openDialog } from '../ui/dialogs.js';
import { h } from '../ui/dom.js';
import { plural, time } from '../ui/format.js';
import { excerpt, recordView } from '../ui/record.js';
import { muted, table } from '../ui/widgets.js';

const STEP_MS = 3000;

/** @typedef {StoredRecord & {partition: number}} Match */

/** Scans the partitions in turn, oldest record first. */
class Search {
  scanned = 0;
  #partition = 0;
  #offset = 0n;
  #topic;
  #text;

  /** @param {Topic} topic @param {string} text */
  constructor(topic, text) {
    this.#topic = topic;
    this.#text = text;
  }

  get finished() {
    return this.#partition === this.#topic.partitions.length;
  }

  /** Continues for a page of matches or a few seconds. A failed step can be repeated. */
  async step() {
    /** @type {Match[]} */
    const matches = [];
    let [partition, offset, scanned] = [this.#partition, this.#offset, this.scanned];
    const deadline = performance.now() + STEP_MS;
    while (partition < this.#topic.partitions.length && matches.length < PAGE_SIZE && performance.now() < deadline) {
      const query = { text: this.#text, partition: String(partition), offset: String(offset), limit: String(PAGE_SIZE - matches.length) };
      const result = await api.get(`${topicPath(this.#topic.name)}/search?${new URLSearchParams(query)}`);
      matches.push(...result.records);
      scanned += result.scanned;
      [partition, offset] = result.next_offset < result.high_watermark ? [partition, BigInt(result.next_offset)] : [partition + 1, 0n];
    }
    [this.#partition, this.#offset, this.scanned] = [partition, offset, scanned];
    return matches;
  }
}

/** @param {Match[]} matches */
function matchTable(matches) {
  return matches.length > 0 && table(matches, [
    ['Partition', (record) => String(record.partition), 'number'],
    ['Offset', (record) => h('button', { type: 'button', class: 'link' }, String(record.offset)), 'number'],
    ['Time (UTC)', (record) => time(record.timestamp), 'muted'],
    ['Key', (record) => excerpt(record.key, record.key_base64), 'mono short'],
    ['Payload', (record) => excerpt(record.payload, record.payload_base64), 'mono fill'],
  ], (record) => openDialog(`Partition ${record.partition}, offset ${record.offset}`, recordView(record)));
}

/** @param {Topic} topic */
export function openSearchDialog(topic) {
  const text = h('input', { name: 'text', required: true, autofocus: true });
  const next = Object.assign(submitButton('Continue', ''), { hidden: true });
  /** @type {Search} */
  let search;
  const fields = field('Text in the key or payload', text, 'Case-sensitive, and without wildcards.');
  openDialog(`Search ${topic.name}`, form(fields, [submitButton('Search'), next], async (pressed) => {
    if (pressed !== 'Continue') search = new Search(topic, text.value);
    const matches = await search.step();
    next.hidden = search.finished;
    const state = search.finished ? 'The search is complete.' : 'There are more records to search.';
    return [muted(`${plural(matches.length, 'result')} on this page. Scanned ${plural(search.scanned, 'record')}. ${state}`), matchTable(matches)];
  }));
}
