// SPDX-License-Identifier: Apache-2.0
// Shows the key, headers and payload of a record.
import { indentJson } from '../data/json.js';
import { button } from './controls.js';
import { h } from './dom.js';
import { exact } from './format.js';
import { muted, row, table } from './widgets.js';

const EXCERPT_LENGTH = 300;
const SHOWN_LENGTH = 100_000;

/** @param {string | null | undefined} text @param {string | undefined} base64 set instead of `text` for binary data */
export function excerpt(text, base64, length = EXCERPT_LENGTH) {
  const value = base64 ?? text;
  if (!value) return h('i', { class: 'muted' }, value === '' ? 'empty' : 'null');
  return [base64 && h('i', { class: 'muted' }, 'base64 '), h('bdi', {}, value.slice(0, length)), value.length > length && '…'];
}

/** Prefers the JSON that the schema registry decoded. @param {RecordContent} record @param {'key' | 'payload'} field */
export function fieldExcerpt(record, field, length = EXCERPT_LENGTH) {
  const decoded = record[`${field}_decoded`];
  if (decoded === undefined) return excerpt(record[field], record[`${field}_base64`], length);
  return [h('i', { class: 'muted' }, 'decoded '), h('bdi', {}, decoded.slice(0, length)), decoded.length > length && '…'];
}

/** @param {RecordContent} record */
export function payloadBlock({ payload, payload_base64: base64, payload_decoded: decoded }) {
  if (decoded && decoded.length <= SHOWN_LENGTH) return h('pre', { tabindex: 0 }, indentJson(decoded));
  if (payload && payload.length <= SHOWN_LENGTH) return h('pre', { tabindex: 0 }, indentJson(payload));
  return h('pre', { tabindex: 0 }, excerpt(payload, base64, SHOWN_LENGTH));
}

/** @param {RecordContent} record */
export function headerTable({ headers = [] }) {
  return headers.length > 0 && table(headers, [
    ['Header', (header) => header.name, 'mono'],
    ['Value', (header) => excerpt(header.value, header.value_base64, SHOWN_LENGTH), 'mono wrap'],
  ]);
}

/** @param {RecordContent} record */
function downloadPayload({ payload, payload_base64: base64 }) {
  const content = base64 ? Uint8Array.from(atob(base64), (character) => character.charCodeAt(0)) : payload ?? '';
  const href = URL.createObjectURL(new Blob([content], { type: 'application/octet-stream' }));
  h('a', { href, download: 'payload.bin' }).click();
  URL.revokeObjectURL(href);
}

/** @param {RecordContent} record */
export function recordView(record) {
  const { length } = record.payload_base64 ?? record.payload ?? '';
  return [
    h('div', {}, h('h3', {}, 'Key'), h('pre', {}, fieldExcerpt(record, 'key', SHOWN_LENGTH))),
    h('div', {}, h('h3', {}, record.payload_decoded ? 'Payload, decoded with its schema' : 'Payload'), payloadBlock(record)),
    headerTable(record),
    length > 0 && row(button('Download payload', () => downloadPayload(record)),
      length > SHOWN_LENGTH && muted(`Showing the first ${exact(SHOWN_LENGTH)} of ${exact(length)} characters.`)),
  ];
}
