// SPDX-License-Identifier: Apache-2.0
// The page that creates a source and a sink together.
import { api, getCluster } from '../data/api.js';
import { session } from '../data/session.js';
import { jobForm } from '../forms/job_form.js';
import { h } from '../ui/dom.js';
import { loadedOnce } from '../ui/regions.js';
import { emptyState, notice, pageHeader, stack } from '../ui/widgets.js';

/** @param {AbortSignal} signal */
export function newJobPage(signal) {
  if (!session.isAdmin) return emptyState('Creating a job needs an admin key');
  const header = pageHeader('New job', 'Choose both ends and enter their addresses. Sluice derives the topics and the other settings.');
  return h('div', { class: 'stack narrow' }, header, loadedOnce(async () => {
    /** @type {[PluginList, Cluster | null]} */
    const [plugins, cluster] = await Promise.all([api.get('plugins'), getCluster()]);
    return stack(jobForm(plugins, cluster, signal), plugins.errors.map(({ id, error }) => notice('warn', `Cannot load ${id}`, error)));
  }));
}
