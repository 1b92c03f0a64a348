// SPDX-License-Identifier: Apache-2.0
// A TOML editor for transforms, with a menu of common steps to start from.
import { button, field } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { muted, row, stack } from '../ui/widgets.js';

const EXAMPLE_STEPS = {
  filter: 'keep = { field = "status", at_least = 500 }\n',
  mask: 'fields = ["email"]\n',
  add_fields: 'fields = { env = "prod" }\n',
  rename_fields: 'fields = { old = "new" }\n',
  delete_fields: 'fields = ["debug"]\n',
  set_key: 'field = "id"\n',
  parse_access_log: '',
};

export function transformsEditor() {
  const input = h('textarea', { name: 'transforms', rows: 5 });
  const buttons = Object.entries(EXAMPLE_STEPS).map(([type, settings]) => button(type, () => {
    input.value = `${input.value.trimEnd()}\n\n[[transforms]]\ntype = "${type}"\n${settings}`.trimStart();
    input.focus();
  }, 'chip'));
  const help = 'Optional. Other connector keys, such as `workers` or `input_format`, go above the first step.';
  return { element: stack(row(muted('Add a step'), buttons), field('Steps, in TOML', input, help)), toml: () => input.value };
}
