// SPDX-License-Identifier: Apache-2.0
// One end of a new job: its plugin, its settings and its connection test.
import { tomlString } from '../data/toml.js';
import { button, field, select } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { card, muted, notice, row, stack } from '../ui/widgets.js';
import { probeMessages, probeRegion } from './job_probe.js';
import { markInvalidFields, schemaEditor } from './schema_fields.js';

const ADDRESS_OR_LOGIN = /^(connection|url|address|brokers|host|port|database|username|password|token|api_key|secrets?|config|sasl|aws)$/;

/**
 * Shows the address, the login, and the settings that have no usable default.
 * @param {PluginConnector} connector @param {string} role
 */
function settingsEditor({ config_schema: schema, job: { examples: declared, defaults } }, role) {
  // Where `url` is an alternative to the plugin's own keys, those are folded away, except for the login.
  const url = 'url' in declared ? undefined : schema?.properties?.url;
  const inUrl = url?.['x-sluice-replaces'] ?? [];
  /** @type {Record<string, unknown>} */
  const examples = url?.examples ? { ...declared, url: url.examples[0] } : declared;
  /** @type {Record<string, Schema>} */
  const properties = {};
  const required = inUrl.length > 0 ? ['url'] : [];
  const open = [];
  for (const [key, { default: fallback, ...rules }] of Object.entries(schema?.properties ?? {})) {
    const hasDefault = key in defaults || String(fallback ?? '') !== '';
    if (!hasDefault && !inUrl.includes(key) && (schema?.required?.includes(key) || rules['x-sluice-required'])) required.push(key);
    const isOpen = inUrl.includes(key) ? ['username', 'password'].includes(key) : ADDRESS_OR_LOGIN.test(key) || (!hasDefault && key in examples);
    if (isOpen) open.push(key);
    // The pair of plugins decides the defaults of the other settings. A connection string stays readable, as the password has its own field.
    properties[key] = { ...rules, 'x-sluice-required': false, writeOnly: rules.writeOnly && !(key in examples) };
    const hasExample = key in examples && !String(examples[key]).startsWith('../'); // the API takes no relative path
    if (isOpen) properties[key].default = hasDefault ? defaults[key] ?? fallback : hasExample ? `e.g. ${examples[key]}` : '';
  }
  return schemaEditor({ properties, required }, role, open);
}

/**
 * @param {'source' | 'sink'} role @param {PluginList} list @param {Cluster | null} cluster
 * @param {JobRequest} ask
 */
export function jobEnd(role, { plugins }, cluster, ask) {
  const offered = plugins.flatMap(({ id, connectors }) => connectors.filter(({ type }) => type === role)
    .map((connector) => ({ plugin: id, connector, label: id === connector.id ? id : `${id}/${connector.id}` })));
  const choice = select(role, [['', `Choose a ${role}`], ...offered.map(({ label }) => [label])]);
  const chosen = () => offered.find(({ label }) => label === choice.value);
  const body = stack();
  const region = probeRegion((message) => markInvalidFields(body, [message]));
  let entries = () => /** @type {string[][]} */ ([]);

  /** Resolves to whether the job may start. */
  const test = () => region.run('Connecting…', () => ask('test', { end: role }),
    (probe) => [probe.result === 'ok' && notice('good', `The ${role} opened successfully.`), probeMessages(probe, 'Not tested')]);
  const element = card(role === 'source' ? 'Source' : 'Sink', body, row(button(`Test ${role}`, test)), region.element);
  element.id = role;
  body.oninput = region.clear;
  choice.onchange = () => {
    region.clear();
    const current = chosen();
    if (!current) return;
    const { plugin, connector } = current;
    const settings = settingsEditor(connector, role);
    const members = cluster?.members.map(({ name }) => [name]) ?? [];
    const node = connector.node_local && cluster && select(`${role}.node`, [...members, ['*', 'Every node']]);
    body.replaceChildren(stack(muted(connector.summary),
      node && h('div', { class: 'fields' }, field('Node', node, 'This plugin uses the files or ports of one node.')), settings.element));
    entries = () => [['plugin', tomlString(plugin)], ['connector', connector.id === plugin ? '' : tomlString(connector.id)],
      ['node', node ? tomlString(node.value) : ''], ...settings.entries()];
  };
  return { choice, element, test, connector: () => chosen()?.connector, entries: () => entries() };
}
