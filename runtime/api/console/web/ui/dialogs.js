// SPDX-License-Identifier: Apache-2.0
// Modal dialogs and short confirmations.
import { button, form, submitButton } from './controls.js';
import { h } from './dom.js';
import { errorNotice, stack } from './widgets.js';

const TOAST_MS = 5000;

export const toasts = h('div', { class: 'toasts', role: 'status' });

/** @param {string} text */
export function toast(text) {
  const message = h('p', {}, text);
  toasts.replaceChildren(message);
  setTimeout(() => message.remove(), TOAST_MS);
}

/** @param {string} title @param {Child[]} content */
export function openDialog(title, ...content) {
  const dialog = h('dialog', { 'aria-label': title });
  dialog.onclose = () => dialog.remove();
  dialog.append(stack(h('header', { class: 'row spread' }, h('h2', {}, title), button('Close', () => dialog.close(), 'quiet')), content));
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/**
 * Asks before it runs `action`, and stays open if that fails.
 * @param {{title: string, content: Child, verb: string, danger?: boolean}} question
 * @param {() => Promise<string>} action returns the confirmation
 */
export function confirmAction({ title, content, verb, danger }, action) {
  const dialog = openDialog(title, form(content, submitButton(verb, danger ? 'danger' : 'primary'), async () => {
    try {
      toast(await action());
      dialog.close();
    } catch (error) {
      if (dialog.open) throw error;
      showFailure(error);
    }
  }));
}

/** @param {unknown} error */
export function showFailure(error) {
  openDialog('The request failed', errorNotice(error));
}
