// SPDX-License-Identifier: Apache-2.0
// Deletes all connectors of a stored job, and optionally its data.
import { api, ApiError, connectorPath, topicPath } from '../data/api.js';
import { monitor } from '../data/monitor.js';
import { field, select } from '../ui/controls.js';
import { confirmAction, openDialog } from '../ui/dialogs.js';
import { h } from '../ui/dom.js';
import { prose } from '../ui/widgets.js';

/** Lets a second attempt continue after a failure. @param {unknown} error */
function ignoreMissing(error) {
  if (!(error instanceof ApiError && error.code.endsWith('not_found'))) throw error;
}

/** @param {string} key */
const definitionPath = (key) => `definitions/${encodeURIComponent(key)}`;

/** Keeps topics outside the job's stream, which other writers may share. @param {string} name @param {Connector[]} members */
async function deleteData(name, members) {
  await monitor.update();
  const stream = ['dlq', 'kafka'].includes(name) ? `${name}-job` : name;
  const topics = [...monitor.topics.keys()].filter((topic) => topic.startsWith(`${stream}/`));
  for (const topic of topics) await api.delete(topicPath(topic)).catch(ignoreMissing);
  for (const { key } of members) {
    await api.post(`${connectorPath(key)}/purge`).catch(ignoreMissing);
    await api.delete(topicPath(`dlq/dlq.${key}`)).catch(ignoreMissing);
  }
}

/** @param {string} name @param {Connector[]} members the sources first, so that a failure leaves only idle sinks */
export async function openDeleteJobDialog(name, members) {
  const title = `Delete ${name}`;
  const fromFile = members.find((member) => member.managed_by === 'file');
  if (fromFile) {
    const { file } = await api.get(definitionPath(fromFile.key)).catch(() => ({}));
    openDialog(title, h('p', {}, 'Remove ', file ? h('code', {}, file) : 'its job file', prose(' and run `sluice reload`. Its data is kept.')));
    return;
  }
  const data = select('data', [['keep', 'Keep'], ['delete', 'Delete, with undelivered records']]);
  const content = [
    h('p', {}, `This stops and deletes ${members.map(({ key }) => key).join(', ')}.`),
    field('Topics, positions and dead letters', data, 'A new job cannot have this name while its topics exist.'),
    h('p', {}, 'Nothing changes at the servers. If a source has a replication slot, drop it there, because it retains WAL.'),
  ];
  confirmAction({ title, content, verb: 'Delete', danger: true }, async () => {
    for (const { key } of members) await api.delete(definitionPath(key)).catch(ignoreMissing);
    if (data.value === 'delete') await deleteData(name, members);
    await monitor.update();
    location.hash = '#/';
    return `Deleted ${name}.`;
  });
}
