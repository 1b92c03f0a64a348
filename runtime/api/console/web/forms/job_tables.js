// SPDX-License-Identifier: Apache-2.0
// Picks the tables of a new job, and previews their rows.
import { button, matches, searchBox } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { plural } from '../ui/format.js';
import { card, muted, prose, row, stack, table } from '../ui/widgets.js';
import { probeMessages, probeRegion } from './job_probe.js';

const LISTED_TABLES_MAX = 200;

/** @param {JobTable} item */
const labelOf = ({ schema, name }) => (schema ? `${schema}.${name}` : name);

/** @param {JobTable} item @param {JobProbe} probe */
function sample(item, probe) {
  const { columns, rows } = probe;
  if (!columns || !rows) return probeMessages(probe, 'No preview');
  return [h('strong', {}, `${plural(rows.length, 'row')} of ${labelOf(item)}`),
    table(rows, columns.map((name, index) => [name, (cells) => h('span', { title: cells[index] }, cells[index] ?? muted('null')), 'short']))];
}

/** @param {JobTable[]} tables @param {(entries: string[]) => void} onPick @param {(item: JobTable) => unknown} onPreview */
function checklist(tables, onPick, onPreview) {
  const search = searchBox('Filter tables');
  const list = h('div', { class: 'checklist' });
  const count = new Text();
  const found = () => tables.filter((item) => matches(search, labelOf(item)));
  const selected = () => tables.filter((item) => item.selected).map(({ entry }) => entry);
  const showCount = () => { count.data = `${selected().length} of ${tables.length} selected`; };
  /** @param {JobTable[]} items @param {boolean} isSelected */
  const pick = (items, isSelected) => {
    for (const item of items) item.selected = isSelected;
    showCount();
    onPick(selected());
  };
  const line = (/** @type {JobTable} */ item) => h('div', {},
    h('label', {}, h('input', { type: 'checkbox', checked: item.selected, onclick: (event) => pick([item], event.target.checked) }),
      h('span', {}, labelOf(item), item.problem && muted(` (${item.problem})`))),
    h('button', { type: 'button', class: 'link', 'aria-label': `Preview ${labelOf(item)}`, onclick: () => onPreview(item) }, 'Preview'));
  const draw = () => {
    const items = found();
    list.replaceChildren(...items.slice(0, LISTED_TABLES_MAX).map(line));
    if (items.length > LISTED_TABLES_MAX) list.append(muted(`Use the filter to see the other ${items.length - LISTED_TABLES_MAX}.`));
  };
  const pickFound = (/** @type {boolean} */ isSelected) => () => {
    pick(found(), isSelected);
    draw();
  };
  search.oninput = draw;
  draw();
  showCount();
  return [row(search, button('All', pickFound(true)), button('None', pickFound(false)), muted(count)), list];
}

/** @param {JobRequest} ask @param {() => void} onChange */
export function tablePicker(ask, onChange) {
  /** @type {string[] | null} */
  let picked = null;
  const body = stack();
  const listing = probeRegion();
  const preview = probeRegion();
  const onPick = (/** @type {string[]} */ entries) => {
    picked = entries;
    onChange();
  };
  const onPreview = (/** @type {JobTable} */ item) =>
    preview.run('Reading rows…', () => ask('rows', { schema: item.schema, table: item.name }), (probe) => sample(item, probe));
  const list = () => listing.run('Listing tables…', () => ask('tables'), (probe) => {
    const tables = probe.tables?.toSorted((a, b) => labelOf(a).localeCompare(labelOf(b)));
    if (!tables) return probeMessages(probe, 'No list of tables');
    preview.clear();
    if (picked) {
      const kept = new Set(picked);
      for (const item of tables) item.selected = kept.has(item.entry);
      onPick(tables.filter(({ selected }) => selected).map(({ entry }) => entry));
    }
    return tables.length ? checklist(tables, onPick, onPreview) : muted('This login sees no table.');
  });
  const element = card('Tables', body, listing.element, preview.element);
  element.id = 'tables';
  return {
    element,
    /** Null while the source's own settings decide. */
    picked: () => picked,
    /** @param {PluginConnector | undefined} source */
    reset(source) {
      picked = null;
      listing.clear();
      preview.clear();
      body.replaceChildren(source?.job.lists_tables
        ? stack(muted(prose(`The default is \`${source.job.defaults.tables ?? source.config_schema?.properties?.tables?.default ?? '*'}\`. `),
          'If you change the selection, the job reads only those tables, and none that are created later.'),
          row(button('List tables', list)))
        : muted(prose(`\`${source?.id}\` cannot list tables or preview records. Once the job runs, its records are under Topics.`)));
    },
  };
}
