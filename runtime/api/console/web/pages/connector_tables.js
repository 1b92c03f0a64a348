// SPDX-License-Identifier: Apache-2.0
// The tables of a connector that copies a database.
import { api, connectorPath } from '../data/api.js';
import { byName } from '../data/health.js';
import { session } from '../data/session.js';
import { button, matches, searchBox } from '../ui/controls.js';
import { confirmAction } from '../ui/dialogs.js';
import { h, render } from '../ui/dom.js';
import { age, duration, exact, plural, time } from '../ui/format.js';
import { badge, muted, prose, stack, table } from '../ui/widgets.js';

const STATES_BY_URGENCY = ['streaming', 'waiting', 'snapshot', 'held'];
/** @type {Record<string, Tone | undefined>} */
const TONES = { streaming: 'good', waiting: 'idle', snapshot: 'idle', held: 'bad' };

/** @param {TableStatus} a @param {TableStatus} b */
const byUrgency = (a, b) => STATES_BY_URGENCY.indexOf(b.state) - STATES_BY_URGENCY.indexOf(a.state) || byName(a.name, b.name);

/** The total is an estimate and may be too low. @param {TableStatus} status */
function progress({ name, state, rows_done: done, rows_total: total }) {
  if (state !== 'snapshot') return muted('–');
  if (total <= done) return plural(done, 'row');
  const bar = h('progress', { value: Number(done), max: Number(total), 'aria-label': `Snapshot of ${name}` });
  return [bar, ` ${exact(done)} of about ${exact(total)}`];
}

/** @param {TableStatus} status */
function lag({ lag_ms: ms }) {
  if (ms < 0) return muted('–');
  return ms < 1000 ? `${ms} ms` : duration(Number(ms) / 1000);
}

/** @param {TableStatus} status */
function lastEqual({ equal_at: at }) {
  return at ? h('span', { title: `${time(at)} UTC` }, `${age(at)} ago`) : muted('never');
}

/** @param {string} key @param {string} name */
function confirmSnapshot(key, name) {
  const content = h('p', {}, `${key} will read every row of `, h('code', {}, name), ' again. This adds load to the source and to its sinks.');
  confirmAction({ title: 'Snapshot this table?', content, verb: 'Request snapshot' }, async () => {
    await api.post(`${connectorPath(key)}/actions/snapshot`, { table: name });
    return `Requested a snapshot of ${name}.`;
  });
}

/** Hidden while the connector reports no tables. @param {string} key */
export function tableList(key) {
  const search = searchBox('Filter tables');
  const list = h('div');
  const element = h('section', { 'aria-label': 'Tables', hidden: true },
    stack(h('header', { class: 'row spread' }, h('h2', {}, 'Tables'), search), list));
  /** @type {TableStatus[]} */
  let tables = [];
  /** @type {boolean | undefined} */
  let canSnapshot;

  const draw = () => {
    element.hidden = !tables.length;
    const shown = tables.filter(({ name, state }) => matches(search, name, state)).sort(byUrgency);
    /** @type {[string, typeof lastEqual][]} */
    const verified = tables.some(({ equal_at: at }) => at) ? [['Last found equal', lastEqual]] : [];
    render(list, table(shown, [
      ['Table', ({ name }) => name],
      ['State', ({ state }) => badge(TONES[state] ?? 'warn', state)],
      ['Snapshot progress', progress],
      ['Lag', lag, 'number'],
      ...verified,
      ['Problem', ({ text, hint }) => [text, hint && h('div', { class: 'muted' }, prose(hint))], 'wrap'],
      ['', ({ name }) => canSnapshot && button('Snapshot…', () => confirmSnapshot(key, name))],
    ]));
  };
  search.addEventListener('input', draw);

  /** @param {{actions: {name: string}[]}} found */
  const hasSnapshot = (found) => found.actions.some(({ name }) => name === 'snapshot');
  return {
    element,
    /** @param {TableStatus[]} current */
    async show(current) {
      tables = current;
      // After a failure, the next refresh asks again.
      if (tables.length && session.isAdmin) canSnapshot ??= await api.get(`${connectorPath(key)}/actions`).then(hasSnapshot, () => undefined);
      draw();
    },
  };
}
