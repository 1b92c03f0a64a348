// SPDX-License-Identifier: Apache-2.0
// Buttons, labelled inputs and forms.
import { h } from './dom.js';
import { errorNotice, prose, row, stack } from './widgets.js';

let lastFieldId = 0;

/** @param {string} label @param {() => unknown} onclick */
export function button(label, onclick, style = '', disabled = false) {
  return h('button', { type: 'button', class: style, disabled, onclick }, label);
}

/** @param {string} label */
export const submitButton = (label, style = 'primary') => h('button', { type: 'submit', class: style, value: label }, label);

/** @param {string} label */
export const searchBox = (label) => h('input', { type: 'search', placeholder: label, 'aria-label': label, 'aria-keyshortcuts': '/' });

/** @param {HTMLInputElement} search @param {(string | null)[]} texts */
export const matches = (search, ...texts) => texts.join(' ').toLowerCase().includes(search.value.trim().toLowerCase());

/** @param {string} name @param {string[][]} options each a value, and a label if that differs */
export const select = (name, options) => h('select', { name }, options.map(([value, label = value]) => h('option', { value }, label)));

/** @param {string} label @param {HTMLElement} control */
export function field(label, control, help = '') {
  control.id = `field-${++lastFieldId}`;
  const helpId = `${control.id}-help`;
  control.setAttribute('aria-describedby', helpId);
  return h('div', { class: 'field' }, h('label', { for: control.id }, label), control, h('small', { id: helpId }, prose(help)));
}

/**
 * A form that submits once at a time, and shows the result or the error above its buttons.
 * @param {Child} fields @param {Child} buttons
 * @param {(pressed: string) => Promise<Child | void>} submit receives the label of the button
 */
export function form(fields, buttons, submit) {
  const outcome = h('div', { class: 'outcome', 'aria-live': 'polite' });
  const element = h('form', { class: 'stack', autocomplete: 'off', spellcheck: 'false' }, fields, outcome, row(buttons));
  element.onsubmit = async (event) => {
    event.preventDefault();
    if (element.ariaBusy) return;
    element.ariaBusy = 'true';
    outcome.replaceChildren();
    const result = await submit(event.submitter?.getAttribute('value') ?? '').catch(errorNotice);
    if (result) outcome.append(stack(result));
    element.ariaBusy = null;
  };
  return element;
}
