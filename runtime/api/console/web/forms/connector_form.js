// SPDX-License-Identifier: Apache-2.0
// The form that creates a connector from one plugin.
import { api } from '../data/api.js';
import { monitor } from '../data/monitor.js';
import { EDITION_LINE, tomlString, tomlTable } from '../data/toml.js';
import { field, form, select, submitButton } from '../ui/controls.js';
import { toast } from '../ui/dialogs.js';
import { h } from '../ui/dom.js';
import { connectorHref } from '../ui/links.js';
import { card, notice, prose } from '../ui/widgets.js';
import { previewPanel } from './preview.js';
import { markInvalidFields, schemaEditor } from './schema_fields.js';
import { transformsEditor } from './transforms.js';

/** @param {PluginConnector} connector */
function topicHelp({ type, job: { topics } }) {
  if (type === 'sink') return 'The topic to read, or a pattern such as `shop/*`.';
  if (!topics) return 'The topic to write. Created if missing.';
  return `Holds the source's position. By default, its records go to other topics of this stream, so a sink must read \`STREAM/${topics}\`.`;
}

/** @param {string} plugin @param {PluginConnector} connector @param {Cluster | null} cluster */
function basicsEditor(plugin, connector, cluster) {
  const key = h('input', { name: 'key', required: true, maxlength: 64 });
  const topic = h('input', { name: 'streams', required: true, pattern: '.+/.+', placeholder: 'stream/topic', list: 'topics' });
  const members = cluster?.members.map(({ name }) => [name]) ?? [];
  const node = select('node', [...(connector.node_local ? [] : [['', 'Any node']]), ...members, ['*', 'Every node']]);
  return {
    element: h('div', { class: 'fields' },
      field('Name', key, 'Lower-case words joined by underscores.'), field('Topic', topic, topicHelp(connector)), cluster && field('Node', node),
      h('datalist', { id: 'topics' }, [...monitor.topics.keys()].filter((name) => !name.startsWith('dlq/')).map((value) => h('option', { value })))),
    topic: () => topic.value.trim(),
    lines() {
      const [stream, ...rest] = this.topic().split('/');
      const name = rest.join('/');
      const values = {
        key: key.value.trim(),
        type: connector.type,
        plugin,
        connector: connector.id !== plugin && connector.id,
        node: cluster && node.value,
        ordering: connector.type === 'sink' && !connector.ordered && 'none',
      };
      return [
        ...Object.entries(values).flatMap(([setting, value]) => (value ? `${setting} = ${tomlString(value)}` : [])),
        EDITION_LINE,
        `streams = [${tomlTable([['stream', tomlString(stream)], [/[*?]/.test(name) ? 'topic_pattern' : 'topic', tomlString(name)]])}]`,
      ];
    },
  };
}

/** @param {Finding} finding @param {number} generatedLines the lines before the user's own TOML */
function findingNotice({ severity, message, line }, generatedLines) {
  const ownLine = (line ?? 0) - generatedLines;
  return notice(severity === 'error' ? 'bad' : 'warn', [ownLine > 0 && `Steps, line ${ownLine}: `, prose(message)]);
}

/** @param {string} plugin @param {PluginConnector} connector @param {Cluster | null} cluster */
export function connectorForm(plugin, connector, cluster) {
  const basics = basicsEditor(plugin, connector, cluster);
  const settings = schemaEditor(connector.config_schema ?? {}, 'plugin_config');
  const transforms = transformsEditor();
  const sections = [
    card('', basics.element),
    card('Settings', settings.element),
    card('Transforms', transforms.element, previewPanel(transforms.toml, basics.topic)),
  ];
  // Validate comes first, so that Enter in a field does not start a half-configured connector.
  const element = form(sections, [submitButton('Validate', ''), submitButton('Create connector')], async (pressed) => {
    const generated = [...basics.lines(), `plugin_config = ${settings.toml() || '{}'}`];
    const definition = [...generated, transforms.toml()].join('\n');
    /** @type {{valid: boolean, findings: Finding[]}} */
    const { valid, findings } = await api.post('validate', { definition });
    markInvalidFields(element, findings.filter(({ severity }) => severity === 'error').map(({ message }) => message));
    if (!valid || pressed === 'Validate') {
      return [valid && notice('good', 'The definition is valid.'), findings.map((finding) => findingNotice(finding, generated.length))];
    }
    const { key, warnings } = await api.post('definitions', { definition });
    await monitor.update();
    toast([`Created ${key}.`, ...warnings].join(' '));
    location.hash = connectorHref(key);
    return null;
  });
  return element;
}
