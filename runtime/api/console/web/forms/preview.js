// SPDX-License-Identifier: Apache-2.0
// Runs a definition's transforms on sample records, without storing anything.
import { api, topicPath } from '../data/api.js';
import { partitionLog, readBefore } from '../data/logs.js';
import { button, field } from '../ui/controls.js';
import { h, render } from '../ui/dom.js';
import { excerpt, headerTable, payloadBlock } from '../ui/record.js';
import { errorNotice, muted, notice, row, stack } from '../ui/widgets.js';

const SAMPLE_RECORDS = 3;

/** @param {string} topic */
async function newestRecords(topic) {
  /** @type {Topic | null} */
  const found = topic.includes('/') ? await api.get(topicPath(topic)) : null;
  const filled = found?.partitions.find(({ records }) => records > 0);
  if (!filled) throw new Error('Enter a sample payload, or choose a topic that has records.');
  const log = partitionLog(topic, String(filled.partition));
  return readBefore(log, BigInt(filled.first_offset), BigInt(filled.stable_offset), SAMPLE_RECORDS);
}

/** @param {RecordContent} record */
function sampleView(record) {
  return [payloadBlock(record), (record.key ?? record.key_base64) && muted('Key: ', excerpt(record.key, record.key_base64)), headerTable(record)];
}

/** @param {PreviewResult} result */
function resultView({ input, outputs, filtered, error }) {
  return h('div', { class: 'columns' },
    h('div', {}, h('h3', {}, 'Input'), stack(sampleView(input))),
    h('div', { class: 'output' }, h('h3', {}, 'Output'),
      stack(error && notice('bad', error), filtered && notice('idle', 'Filtered out'), outputs.map(sampleView))));
}

/** @param {() => string} getDefinition as TOML @param {() => string} getTopic */
export function previewPanel(getDefinition, getTopic) {
  const samples = h('textarea', { name: 'samples', rows: 2, placeholder: '{"id": 7, "email": "ada@example.com"}' });
  const results = h('div', { class: 'stack outcome', 'aria-live': 'polite' });
  async function preview() {
    const typed = samples.value.split('\n').filter(Boolean).map((payload) => ({ payload }));
    const topic = /^[^*?/]+\/[^*?/]+$/.exec(getTopic())?.[0];
    const records = typed.length ? typed : await newestRecords(topic ?? '');
    /** @type {{ results: PreviewResult[], warnings: { text: string, hint: string }[] }} */
    const answer = await api.post('preview', { definition: getDefinition(), records, topic });
    return [...answer.warnings.map(({ text, hint }) => notice('warn', text, hint)), ...answer.results.map(resultView)];
  }
  return stack(
    field('Sample payloads', samples, 'One per line. Leave this empty to use recent records of the topic.'),
    row(button('Preview', async () => render(results, await preview().catch(errorNotice)))),
    results);
}
