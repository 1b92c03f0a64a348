// SPDX-License-Identifier: Apache-2.0
// Stateless building blocks of the pages.
/** @import { RateHistory } from '../data/history.js' */
import { ApiError } from '../data/api.js';
import { h, svg } from './dom.js';

const SPARKLINE_SAMPLES = 30;
const TABLE_ROWS_MAX = 500;

/** @param {Child[]} children */
export const stack = (...children) => h('div', { class: 'stack' }, children);

/** @param {Child[]} children */
export const row = (...children) => h('div', { class: 'row' }, children);

/** @param {Child[]} children */
export const muted = (...children) => h('span', { class: 'muted' }, children);

/** @param {Tone} tone @param {string} label */
export const badge = (tone, label) => h('span', { class: `badge ${tone}` }, label.replaceAll('_', ' '));

export const loading = () => h('p', { class: 'empty muted' }, 'Loading…');

/** @param {string} title @param {Child} subtitle @param {Child[]} actions */
export function pageHeader(title, subtitle, ...actions) {
  return h('header', { class: 'row spread' }, h('div', {}, h('h1', {}, title), h('div', { class: 'muted' }, subtitle)), row(actions));
}

/** @param {Record<string, string>} labels by href @param {string} current */
export function navLinks(labels, current) {
  return Object.entries(labels).map(([href, label]) => h('a', { href, 'aria-current': href === current && 'page' }, label));
}

/** @param {Child} title @param {Child[]} children */
export const card = (title, ...children) => h('section', { class: 'card stack' }, title && h('h2', {}, title), children);

/** @param {string} title @param {Child[]} paragraphs */
export function emptyState(title, ...paragraphs) {
  return h('div', { class: 'card stack empty' }, h('h2', {}, title), paragraphs.map((text) => text && h('p', { class: 'muted' }, text)));
}

/** Shows the `quoted` parts of a hint or description as code. @param {string} text */
export const prose = (text) => text.split(/`([^`]+)`/).map((part, index) => (index % 2 ? h('code', {}, part) : part));

/** @param {Tone} tone @param {Child} title @param {Child[]} paragraphs */
export function notice(tone, title, ...paragraphs) {
  return h('div', { class: `notice ${tone}` }, h('strong', {}, title), paragraphs.map((text) => text && h('p', {}, text)));
}

/** @param {unknown} error @param {Child} [remark] */
export function errorNotice(error, remark) {
  const hint = error instanceof ApiError && prose(error.hint);
  return h('div', { role: 'alert' }, notice('bad', error instanceof Error ? error.message : String(error), hint, remark));
}

/** @param {string[][]} figures the label, value and caption of each */
export function stats(...figures) {
  return h('dl', { class: 'stats' }, figures.map(([label, value, caption]) =>
    h('div', { class: 'card' }, h('dt', {}, label), h('dd', { class: 'value' }, value), h('dd', { class: 'muted' }, caption))));
}

/** Leaves out empty values. @param {Record<string, Child>} values by label */
export function facts(values) {
  return h('dl', { class: 'facts' }, Object.entries(values).map(([label, value]) => value && [h('dt', {}, label), h('dd', {}, value)]));
}

/**
 * @template T
 * @param {T[]} items
 * @param {[heading: string, cell: (item: T) => Child, style?: string][]} columns
 * @param {(item: T) => unknown} [onClick] also needs a button in the row, for keyboard users
 */
export function table(items, columns, onClick) {
  const line = (/** @type {T} */ item) => h('tr', onClick ? { class: 'clickable', onclick: () => onClick(item) } : {},
    columns.map(([, cell, style]) => h('td', { class: style }, cell(item))));
  return h('div', { class: 'card table' }, h('table', {},
    items.length > TABLE_ROWS_MAX && h('caption', {}, `Showing the first ${TABLE_ROWS_MAX} of ${items.length} rows.`),
    h('thead', {}, h('tr', {}, columns.map(([heading, , style]) => h('th', { class: style, scope: 'col' }, heading)))),
    h('tbody', {}, items.slice(0, TABLE_ROWS_MAX).map(line))));
}

/** @param {RateHistory} history */
export function sparkline(history) {
  const rates = history.samples.slice(-SPARKLINE_SAMPLES).flatMap((sample) => sample.rate ?? []);
  const peak = Math.max(...rates);
  const points = rates.map((rate, index) => `${Math.round((index * 100) / (rates.length - 1))},${Math.round(19 - (rate / peak) * 16)}`);
  return svg('svg', { class: 'sparkline', viewBox: '0 0 100 20', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    rates.length > 1 && peak > 0 && [
      svg('polygon', { points: `0,20 ${points.join(' ')} 100,20` }),
      svg('polyline', { points: points.join(' ') }),
    ]);
}
