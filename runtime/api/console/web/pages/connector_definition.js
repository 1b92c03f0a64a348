// SPDX-License-Identifier: Apache-2.0
// Shows a connector's definition, and edits, rolls back or deletes one that was created through the API.
import { api } from '../data/api.js';
import { monitor } from '../data/monitor.js';
import { session } from '../data/session.js';
import { previewPanel } from '../forms/preview.js';
import { versionList } from '../forms/rollback.js';
import { button, field, form, submitButton } from '../ui/controls.js';
import { confirmAction } from '../ui/dialogs.js';
import { h } from '../ui/dom.js';
import { loadedOnce } from '../ui/regions.js';
import { card, muted, notice, prose, stack } from '../ui/widgets.js';

/** @param {Definition} definition @param {string} path @param {() => void} onSaved */
function editor({ key, toml, version }, path, onSaved) {
  const input = h('textarea', { name: 'definition', rows: 14 }, toml);
  const current = { expected_version: version };
  async function save() {
    const applied = await api.put(path, { definition: input.value, ...current });
    current.expected_version = applied.version;
    monitor.refresh();
    onSaved();
    return notice('good', applied.action === 'unchanged' ? 'Nothing changed.' : `Saved as version ${applied.version}.`, ...applied.warnings);
  }
  async function remove() {
    await api.delete(path, current);
    monitor.refresh();
    location.hash = '#/';
    return `Deleted ${key}.`;
  }
  const question = { title: `Delete ${key}`, content: 'The connector stops. Its topics and offsets are kept.', verb: 'Delete', danger: true };
  const help = 'Saving restarts the connector. Secrets are shown as `***`; leave them like that to keep their values.';
  const buttons = [submitButton('Save'), button('Delete…', () => confirmAction(question, remove))];
  return stack(
    card('', form(field('Definition, in TOML', input, help), buttons, save)),
    card('Transform preview', previewPanel(() => input.value, () => monitor.connectors.get(key)?.topics[0] ?? '')));
}

/** @param {Definition} definition */
function howToChange({ managed_by: owner, file }) {
  if (owner === 'file') return ['To change it, edit ', h('code', {}, file), prose(' and run `sluice reload`.')];
  return owner === 'provider' ? 'The configuration provider manages this definition.' : 'Changing it needs an admin key.';
}

/** Says where the definition that is shown differs from the file or from what runs. @param {Definition} definition */
function remarks({ file_changed: changed, config_rejected: rejected, conflict }) {
  return [
    rejected && notice('warn', 'The latest change was rejected and is not running', rejected),
    changed && !rejected && notice('warn', 'The file has changed since it was loaded', prose('Run `sluice reload` to apply the change.')),
    conflict && notice('warn', 'The nodes have different settings', conflict),
  ];
}

/** @param {string} key */
export function definitionTab(key) {
  const path = `definitions/${encodeURIComponent(key)}`;
  const tab = stack();
  /** @param {string[]} warnings */
  const load = (warnings) => tab.replaceChildren(loadedOnce(async () => {
    /** @type {Definition} */
    const definition = await api.get(path);
    if (!monitor.connectors.get(key)?.topics.length) await monitor.update(); // the preview needs a new connector's topic
    const editable = definition.managed_by === 'api' && session.isAdmin;
    const rolledBack = (/** @type {DefinitionChange} */ applied) => {
      monitor.refresh();
      load(applied.warnings);
    };
    const history = stack();
    const loadHistory = () => history.replaceChildren(loadedOnce(async () => stack(await versionList(path, editable ? rolledBack : null))));
    if (definition.managed_by !== 'file') loadHistory();
    const content = editable ? editor(definition, path, loadHistory)
      : card('', h('pre', { tabindex: 0 }, definition.toml), muted('Secrets are masked. ', howToChange(definition)));
    return stack(warnings.map((warning) => notice('warn', warning)), remarks(definition), content, history);
  }));
  load([]);
  return tab;
}
