// SPDX-License-Identifier: Apache-2.0
// The dialog that shows one dead letter, and edits and retries it.
import { api, ApiError, connectorPath } from '../data/api.js';
import { session } from '../data/session.js';
import { field } from '../ui/controls.js';
import { confirmAction, openDialog } from '../ui/dialogs.js';
import { h } from '../ui/dom.js';
import { recordLink } from '../ui/links.js';
import { headerTable, recordView } from '../ui/record.js';
import { muted, notice, prose } from '../ui/widgets.js';

/** @param {RecordContent} record @param {'key' | 'payload'} name @param {string} label @param {number} rows */
function bytesEditor(record, name, label, rows) {
  const base64 = record[`${name}_base64`];
  const text = record[name] ?? '';
  // A textarea turns CR into LF, so such text is edited in escaped form.
  const escaped = text.includes('\r');
  const input = h('textarea', { name, rows }, base64 ?? (escaped ? JSON.stringify(text) : text));
  const help = escaped ? 'Shown as a JSON string, because it contains carriage returns.' : base64 && 'Binary data, shown as base64.';
  return {
    element: field(label, input, help),
    changes() {
      if (input.value === input.defaultValue) return {};
      if (base64) return { [`${name}_base64`]: input.value.trim() };
      return { [name]: escaped ? JSON.parse(input.value) : input.value };
    },
    markSaved() {
      input.defaultValue = input.value;
    },
  };
}

/** @param {DeadLetter} letter */
function whyReadOnly({ source, reason, replaced, retried, cuts }) {
  if (source?.offset === undefined && reason?.code !== 'pipeline.transform_failed') {
    return 'The source rejected this record, so it cannot be retried.';
  }
  if (replaced) return 'An edited copy has replaced this dead letter.';
  if (retried) return 'This dead letter was retried. If it failed again, it is listed under a newer offset.';
  if (cuts?.length) return 'This dead letter was truncated, so it cannot be retried.';
  return session.isAdmin ? '' : 'Editing and retrying need an admin key.';
}

/** @param {unknown} error */
function explainRefusal(error) {
  if (error instanceof ApiError && error.code === 'pipeline.not_redrivable') {
    error.hint = 'Any changes were saved. If this sink accepts dead letters only in order, use Retry all.';
  }
  throw error;
}

/** @param {string} key @param {Int64} offset @param {() => void} onChange */
export async function openDeadLetter(key, offset, onChange) {
  const path = `${connectorPath(key)}/dead-letters`;
  /** @type {DeadLetter} */
  let letter = await api.get(`${path}/${offset}`);
  const { reason, source, record = {} } = letter;
  const title = `Dead letter ${offset}`;
  const cause = notice('bad', reason?.text ?? letter.problem, prose(reason?.hint ?? ''),
    source?.offset !== undefined && ['From ', recordLink(source.topic, source.partition ?? 0, source.offset)]);
  if (whyReadOnly(letter)) {
    openDialog(title, cause, recordView(record), muted(whyReadOnly(letter)));
    return;
  }
  const editors = [bytesEditor(record, 'key', 'Key', 1), bytesEditor(record, 'payload', 'Payload', 7)];
  const content = [cause, editors.map((editor) => editor.element), headerTable(record),
    muted('An edit is saved and sent as a new dead letter. Each retry delivers the record again.')];
  confirmAction({ title, content, verb: 'Retry' }, async () => {
    const changes = Object.assign({}, ...editors.map((editor) => editor.changes()));
    if (Object.keys(changes).length) {
      letter = await api.post(`${path}/${letter.offset}/edit`, changes);
      editors.forEach((editor) => editor.markSaved());
    }
    const { taken, problems } = await api.post(`${path}/retry`, { offset: letter.offset }).catch(explainRefusal);
    onChange();
    if (problems?.length) throw new Error(`Dead letter ${letter.offset}: ${problems[0].text}`);
    return taken ? `Retrying dead letter ${letter.offset}.` : `Dead letter ${letter.offset} was already retried.`;
  });
}
