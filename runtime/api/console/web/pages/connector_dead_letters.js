// SPDX-License-Identifier: Apache-2.0
import { api, connectorPath } from '../data/api.js';
import { deadLetterLog } from '../data/logs.js';
import { session } from '../data/session.js';
import { openDeadLetter } from '../forms/dead_letter.js';
import { button } from '../ui/controls.js';
import { confirmAction, showFailure } from '../ui/dialogs.js';
import { h, render } from '../ui/dom.js';
import { plural, time } from '../ui/format.js';
import { Pager } from '../ui/pager.js';
import { excerpt } from '../ui/record.js';
import { badge, emptyState, row, stack, table } from '../ui/widgets.js';

/** @param {DeadLetter} letter */
function statusBadge({ replaced, retried, replaces = null }) {
  if (replaced) return badge('idle', 'replaced');
  if (retried) return badge('good', 'retried');
  return replaces === null ? badge('warn', 'failed') : badge('idle', `edit of ${replaces}`);
}

/** @param {string} key @param {boolean} canRetry @param {() => void} reload */
function bulkActions(key, canRetry, reload) {
  const post = (/** @type {string} */ action) => api.post(`${connectorPath(key)}/dead-letters/${action}`).finally(reload);
  const retry = {
    title: 'Retry all dead letters',
    content: `${key} receives every dead letter that is not marked as retried or replaced. This can repeat one that you retried by itself.`,
    verb: 'Retry all',
  };
  const purge = { title: 'Delete all dead letters', content: 'This cannot be undone.', verb: 'Delete all', danger: true };
  return [
    canRetry && button('Retry all…', () => confirmAction(retry, async () => {
      const { taken, left, problems } = await post('retry');
      if (problems?.length) throw new Error(`${taken} retried, ${left} left. Dead letter ${problems[0].offset}: ${problems[0].text}`);
      return `Retrying ${plural(taken, 'dead letter')}.`;
    })),
    button('Delete all…', () => confirmAction(purge, async () => {
      await post('purge');
      return 'Deleted all dead letters.';
    })),
  ];
}

/** @param {string} key @param {AbortSignal} signal */
export function deadLettersTab(key, signal) {
  const actions = row();
  const reload = () => pager.go();
  /** @param {DeadLetter[]} letters @returns {Child} */
  function view(letters) {
    const canRetry = letters.some(({ source, reason }) => source?.offset !== undefined || reason?.code === 'pipeline.transform_failed');
    render(actions, session.isAdmin && letters.length > 0 && bulkActions(key, canRetry, reload));
    if (!letters.length) return emptyState('No dead letters', 'Records that fail permanently are kept here, with the reason.');
    return table(letters, [
      ['Offset', (letter) => h('button', { class: 'link' }, String(letter.offset)), 'number'],
      ['Time (UTC)', (letter) => time(letter.timestamp), 'muted'],
      ['Status', statusBadge],
      ['Key', (letter) => excerpt(letter.key, letter.key_base64), 'mono short'],
      ['Reason', (letter) => letter.reason?.text ?? letter.problem, 'fill'],
    ], (letter) => openDeadLetter(key, letter.offset, reload).catch(showFailure));
  }
  const pager = new Pager(deadLetterLog(key), view, signal);
  return stack(h('div', { class: 'row spread' }, actions, pager.controls), pager.content);
}
