// SPDX-License-Identifier: Apache-2.0
// Turns a plugin's JSON Schema into form fields. The daemon validates the values.
import { stringifyJson } from '../data/json.js';
import { tomlScalar, tomlTable } from '../data/toml.js';
import { button, field, select } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { muted, prose, stack } from '../ui/widgets.js';

/** @typedef {{element: HTMLElement, toml: () => string}} Editor `toml` returns '' while the setting has no value */

const OPEN_SETTINGS_MAX = 6;

/** @param {Schema} schema */
function defaultText({ default: value = '' }) {
  return [value].flat().map((item) => (typeof item === 'string' ? item : stringifyJson(item))).join('\n');
}

/** @param {Schema} schema @param {string} name @returns {Editor} */
function scalarEditor(schema, name) {
  const old = schema['x-sluice-deprecated-values'] ?? [];
  const choices = schema.type === 'boolean' ? [true, false] : schema.enum?.filter((choice) => !old.includes(choice));
  const placeholder = defaultText(schema);
  const element = choices
    ? select(name, [['', placeholder && `${placeholder} (default)`], ...choices.map((choice) => [String(choice)])])
    : h('input', { name, placeholder, ...(schema.writeOnly && { type: 'password', autocomplete: 'new-password' }) });
  return { element, toml: () => element.value && tomlScalar(element.value, schema.type) };
}

/** @param {Schema} schema @param {string} name @returns {Editor} */
function listEditor(schema, name) {
  const element = h('textarea', { name, rows: 2, placeholder: defaultText(schema) || 'One per line' });
  element.classList.toggle('secret', Boolean(schema.writeOnly ?? schema.items?.writeOnly));
  const items = () => element.value.split('\n').map((line) => line.trim()).filter(Boolean);
  return { element, toml: () => (items().length ? `[${items().map((item) => tomlScalar(item, schema.items?.type)).join(', ')}]` : '') };
}

/** @param {Schema} schema @param {string} name @returns {Editor} */
function mapEditor({ additionalProperties: values }, name) {
  /** @type {{key: HTMLInputElement, value: Editor}[]} */
  const entries = [];
  const add = button('Add entry', () => {
    const key = h('input', { placeholder: 'Name', 'aria-label': 'Name' });
    const schema = typeof values === 'object' ? values : {};
    const value = (schema.properties ? schemaEditor : scalarEditor)(schema, name);
    value.element.ariaLabel = 'Value';
    entries.push({ key, value });
    add.before(h('div', { class: 'pair' }, key, value.element));
    key.focus();
  });
  return {
    element: h('div', { role: 'group', 'aria-label': name }, add),
    toml: () => tomlTable(entries.map(({ key, value }) => [key.value.trim(), value.toml()])),
  };
}

/** @param {Schema} schema */
function inputAdvice({ format, writeOnly }) {
  if (format?.startsWith('sluice-path')) return 'Use an absolute path within `definitions.allowed_paths`.';
  if (format === 'sluice-command') return 'Use a command from `definitions.allowed_commands`.';
  return writeOnly ? 'Enter one line, `${env:NAME}` or `${file:/path}`.' : '';
}

/** @param {string} title @param {Child[]} content */
const collapsed = (title, ...content) => h('details', {}, h('summary', {}, title), stack(content));

/** @param {string} key @param {Schema} schema @param {string} name @returns {Editor} */
function settingEditor(key, schema, name) {
  const description = schema.description?.replace(/, absolute or relative to the connector file/, '') ?? '';
  if (schema.properties) {
    const { element, toml } = schemaEditor(schema, name);
    return { element: collapsed(key, muted(prose(description)), element), toml };
  }
  const create = { array: listEditor, object: mapEditor }[schema.type ?? ''] ?? scalarEditor;
  const { element, toml } = create(schema, name);
  return { element: field(key, element, `${description} ${inputAdvice(schema.items ?? schema)}`), toml };
}

/**
 * Shows the required settings and the first optional ones, and folds the rest away.
 * @param {Schema} schema of a table @param {string} path its dotted name
 * @param {string[]} [open] the optional settings to show instead of the first ones
 * @returns {Editor & {entries: () => string[][]}}
 */
export function schemaEditor({ properties = {}, required: listed = [] }, path, open) {
  const required = Object.keys(properties).filter((key) => listed.includes(key) || properties[key]['x-sluice-required']);
  const isClosed = (/** @type {string} */ key) => open !== undefined && !open.includes(key) && !required.includes(key);
  const rank = (/** @type {string} */ key) => (required.includes(key) ? 0 : 1 + Number('properties' in properties[key]) + 2 * Number(isClosed(key)));
  const keys = Object.keys(properties).filter((key) => !properties[key].deprecated).sort((a, b) => rank(a) - rank(b));
  const editors = keys.map((key) => settingEditor(key, properties[key], `${path}.${key}`));
  const shown = editors.map((editor) => editor.element);
  shown.slice(0, required.length).forEach((element) => element.classList.add('required'));
  const folded = shown.splice(open ? keys.length - keys.filter(isClosed).length : Math.max(required.length, OPEN_SETTINGS_MAX));
  const entries = () => keys.map((key, index) => [key, editors[index].toml()]);
  return {
    element: stack(
      keys.length ? shown.length > 0 && h('div', { class: 'fields' }, shown) : muted('This plugin has no settings.'),
      folded.length > 0 && collapsed(`More settings (${folded.length})`, h('div', { class: 'fields' }, folded))),
    entries,
    toml: () => tomlTable(entries()),
  };
}

/** Marks and reveals the fields that the errors name. @param {HTMLElement} parent @param {string[]} errors */
export function markInvalidFields(parent, errors) {
  for (const control of parent.querySelectorAll('[name]')) {
    const mentions = ['`', '.', '['].map((end) => `\`${control.getAttribute('name')}${end}`);
    control.ariaInvalid = String(errors.some((message) => mentions.some((mention) => message.includes(mention))));
  }
  parent.querySelectorAll('details:has([aria-invalid=true])').forEach((details) => details.setAttribute('open', ''));
}
