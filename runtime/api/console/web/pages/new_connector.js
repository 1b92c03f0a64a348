// SPDX-License-Identifier: Apache-2.0
// Lists the installed plugins, and shows the form of the chosen one.
import { api, getCluster } from '../data/api.js';
import { session } from '../data/session.js';
import { connectorForm } from '../forms/connector_form.js';
import { h } from '../ui/dom.js';
import { currentPath } from '../ui/links.js';
import { loadedOnce } from '../ui/regions.js';
import { emptyState, muted, notice, pageHeader, prose, stack } from '../ui/widgets.js';

/** @param {PluginConnector} connector */
const summaryOf = (connector) => connector.summary.replace(/\.?$/, '.');

/** @param {PluginList} list @param {string} type */
function choices({ plugins }, type) {
  const links = plugins.flatMap((plugin) => plugin.connectors.filter((connector) => connector.type === type).map((connector) =>
    h('a', { class: 'card', href: `#/new/${encodeURIComponent(plugin.id)}/${encodeURIComponent(connector.id)}` },
      h('strong', {}, connector.id), muted(summaryOf(connector)))));
  return links.length ? h('div', { class: 'choices' }, links) : muted(prose('None is installed. Check `plugins.path` in sluice.toml.'));
}

const jobAdvice = () => ['To copy data from a source to a sink, ', h('a', { href: '#/new-job' }, 'create a job'), ' instead.'];

function pluginPicker() {
  return stack(pageHeader('New connector', ['A single connector writes or reads topics. ', jobAdvice()]), loadedOnce(async () => {
    /** @type {PluginList} */
    const list = await api.get('plugins');
    return stack(h('h2', {}, 'Sources'), choices(list, 'source'), h('h2', {}, 'Sinks'), choices(list, 'sink'),
      list.errors.map(({ id, error }) => notice('warn', `Cannot load ${id}`, error)));
  }));
}

/** @param {string} pluginId @param {string} connectorId */
function pluginForm(pluginId, connectorId) {
  const subtitle = new Text();
  const header = pageHeader(`New ${connectorId}`, [subtitle, ' ', jobAdvice()], h('a', { href: '#/new' }, 'Choose another plugin'));
  return h('div', { class: 'stack narrow' }, header, loadedOnce(async () => {
    /** @type {[PluginList, Cluster | null]} */
    const [{ plugins }, cluster] = await Promise.all([api.get('plugins'), getCluster()]);
    const connector = plugins.find(({ id }) => id === pluginId)?.connectors.find(({ id }) => id === connectorId);
    if (!connector) return emptyState('This plugin is not installed');
    subtitle.data = summaryOf(connector);
    return connectorForm(pluginId, connector, cluster);
  }));
}

export function newConnectorPage() {
  if (!session.isAdmin) return emptyState('Creating a connector needs an admin key');
  const [, pluginId, connectorId = pluginId] = currentPath();
  return pluginId ? pluginForm(pluginId, connectorId) : pluginPicker();
}
