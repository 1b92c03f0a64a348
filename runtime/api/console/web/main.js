// SPDX-License-Identifier: Apache-2.0
// Entry point: signs in, starts the monitor, and shows the page that the URL fragment names.
import { api } from './data/api.js';
import { conditions } from './data/conditions.js';
import { hasExactJson } from './data/json.js';
import { monitor } from './data/monitor.js';
import { session } from './data/session.js';
import { clusterPage } from './pages/cluster.js';
import { connectorPage } from './pages/connector.js';
import { groupsPage } from './pages/groups.js';
import { jobPage } from './pages/job.js';
import { newConnectorPage } from './pages/new_connector.js';
import { newJobPage } from './pages/new_job.js';
import { overviewPage } from './pages/overview.js';
import { recordsPage } from './pages/records.js';
import { signInPage } from './pages/sign_in.js';
import { topicsPage } from './pages/topics.js';
import { h } from './ui/dom.js';
import { currentPath } from './ui/links.js';
import { createShell } from './ui/shell.js';
import { restoreTheme } from './ui/theme.js';
import { emptyState, errorNotice } from './ui/widgets.js';

/** @param {string[]} path @param {AbortSignal} signal aborted when the user leaves the page */
function createPage([section = '', first, second, ...rest], signal) {
  if (session.isLimited && section !== 'topics') {
    if (!section) return topicsPage(signal);
    return emptyState('This key is limited to the topics of its streams', h('a', { href: '#/topics' }, 'Go to the topics'));
  }
  if (section === '') return overviewPage(signal);
  if (section === 'jobs' && first) return jobPage(first, signal);
  if (section === 'connectors' && first) return connectorPage(first, second ?? '', signal);
  if (section === 'topics') return second ? recordsPage(`${first}/${second}`, rest, signal) : topicsPage(signal);
  if (section === 'groups') return groupsPage(first, signal);
  if (section === 'new') return newConnectorPage();
  if (section === 'new-job') return newJobPage(signal);
  if (section === 'cluster') return clusterPage(signal);
  return emptyState('Page not found', h('a', { href: '#/' }, 'Go to the overview'));
}

function startConsole() {
  const shell = createShell();
  let visit = new AbortController();
  const navigate = () => {
    visit.abort();
    visit = new AbortController();
    shell.show(createPage(currentPath(), visit.signal));
  };
  window.addEventListener('hashchange', navigate);
  monitor.start();
  if (!session.isLimited) conditions.start();
  navigate();
}

restoreTheme();
try {
  if (!hasExactJson) throw new Error('This browser is too old to show 64-bit numbers exactly. Update it to use the console.');
  session.identity = await api.get('whoami');
  if (session.identity.role) startConsole();
  else document.body.replaceChildren(signInPage(startConsole));
} catch (error) {
  document.body.replaceChildren(h('main', {}, errorNotice(error)));
}
