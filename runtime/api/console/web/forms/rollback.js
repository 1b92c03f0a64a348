// SPDX-License-Identifier: Apache-2.0
// Lists the stored versions of a connector, and restores one after showing what that changes.
import { api } from '../data/api.js';
import { stringifyJson } from '../data/json.js';
import { button } from '../ui/controls.js';
import { confirmAction, showFailure } from '../ui/dialogs.js';
import { h } from '../ui/dom.js';
import { time } from '../ui/format.js';
import { badge, muted, table } from '../ui/widgets.js';

/** @param {unknown} value */
const settingValue = (value) => (value === null ? muted('not set') : stringifyJson(value));

/** @param {DefinitionChange['changes']} changes */
function changeList(changes) {
  if (!changes.length) return h('p', {}, 'This version has the same settings as the active one.');
  return [
    h('p', {}, 'The connector restarts with these changes. Its offsets and state are kept.'),
    table(changes, [
      ['Setting', ({ path }) => path, 'mono'],
      ['Now', ({ before }) => settingValue(before), 'mono'],
      ['After the rollback', ({ after }) => settingValue(after), 'mono'],
    ]),
  ];
}

/** @param {string} path @param {{version: Int64, expected_version: Int64}} request @param {(applied: DefinitionChange) => void} done */
async function askToRollBack(path, request, done) {
  /** @type {DefinitionChange} */
  const { key, changes } = await api.post(`${path}/rollback`, { ...request, dry_run: true });
  confirmAction({ title: `Roll ${key} back to version ${request.version}`, content: changeList(changes), verb: 'Roll back' }, async () => {
    /** @type {DefinitionChange} */
    const applied = await api.post(`${path}/rollback`, request);
    done(applied);
    return applied.action === 'unchanged' ? 'Nothing changed.' : `Restored version ${request.version} as version ${applied.version}.`;
  });
}

/**
 * @param {string} path of the definition
 * @param {((applied: DefinitionChange) => void) | null} done called after a rollback; null if the user cannot change the connector
 */
export async function versionList(path, done) {
  /** @type {{versions: DefinitionVersion[]}} */
  const { versions } = await api.get(`${path}/versions`);
  const action = (/** @type {DefinitionVersion} */ { version, active }) => {
    if (active) return badge('good', 'active');
    const request = { version, expected_version: versions[0].version };
    return done && button(`Roll back to ${version}…`, () => askToRollBack(path, request, done).catch(showFailure));
  };
  return [h('h2', {}, 'Versions'), table(versions, [
    ['Version', ({ version }) => String(version)],
    ['Stored at (UTC)', ({ updated_at: at }) => time(at)],
    ['Note', ({ rollback_of: restored }) => restored !== null && `restores version ${restored}`],
    ['', action],
  ])];
}
