// SPDX-License-Identifier: Apache-2.0
// The dialog that appends one record.
import { api, topicPath } from '../data/api.js';
import { monitor } from '../data/monitor.js';
import { field, select } from '../ui/controls.js';
import { confirmAction } from '../ui/dialogs.js';
import { h } from '../ui/dom.js';

/**
 * A key or payload, which can be null, empty, text or binary.
 * @param {string} name @param {string} label @param {HTMLInputElement | HTMLTextAreaElement} control @param {string} initialKind
 */
function bytesField(name, label, control, initialKind) {
  const kind = Object.assign(select(`${name}_kind`, [['text', 'Text'], ['base64', 'Base64'], ['null', 'Null']]), { value: initialKind });
  control.oninput = () => {
    if (kind.value === 'null') kind.value = 'text';
  };
  kind.onchange = () => {
    if (kind.value === 'null') control.value = '';
  };
  const read = () => {
    if (kind.value === 'base64') return { [`${name}_base64`]: control.value.trim() };
    return { [name]: kind.value === 'null' ? null : control.value };
  };
  return { value: field(label, control), kind: field(`${label} type`, kind), read };
}

/** @param {string} text one `name: value` per line */
function parseHeaders(text) {
  return text.split('\n').filter((line) => line.trim()).map((line) => {
    const [, name, value] = /^([^:]+): ?(.*)$/s.exec(line) ?? [];
    if (!name) throw new Error(`Write each header as "name: value", not "${line}".`);
    return { name, value };
  });
}

/** @param {Topic} topic */
export function openProduceDialog({ name, partitions }) {
  const key = bytesField('key', 'Key', h('input', { name: 'key' }), 'null');
  const payload = bytesField('payload', 'Payload', h('textarea', { name: 'payload', rows: 6 }), 'text');
  const headers = h('textarea', { name: 'headers', rows: 2 });
  const partition = select('partition', [['', 'By key'], ...partitions.map((_, index) => [String(index)])]);
  const content = [
    h('div', { class: 'fields' }, key.value, key.kind, field('Partition', partition), payload.kind),
    payload.value,
    field('Headers', headers, 'One `name: value` per line.'),
  ];
  confirmAction({ title: `Produce to ${name}`, content, verb: 'Produce' }, async () => {
    const record = { ...key.read(), ...payload.read(), headers: parseHeaders(headers.value) };
    const { partitions: [stored] } = await api.post(`${topicPath(name)}/records`,
      partition.value ? { ...record, partition: Number(partition.value) } : record);
    monitor.refresh();
    return `Appended offset ${stored.base_offset} to partition ${stored.partition}.`;
  });
}
