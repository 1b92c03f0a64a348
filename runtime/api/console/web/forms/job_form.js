// SPDX-License-Identifier: Apache-2.0
// The form that creates a job. Every request carries the same job file, which the daemon expands.
import { api } from '../data/api.js';
import { monitor } from '../data/monitor.js';
import { EDITION_LINE, tomlString, tomlTable } from '../data/toml.js';
import { field, form, submitButton } from '../ui/controls.js';
import { toast } from '../ui/dialogs.js';
import { h } from '../ui/dom.js';
import { card, muted, notice, prose, stack } from '../ui/widgets.js';
import { jobEnd } from './job_end.js';
import { jobError } from './job_probe.js';
import { tablePicker } from './job_tables.js';

const PLAN_DELAY_MS = 500;
const NO_TABLE = 'Select at least one table.';

/** Shows the job file after each pause in typing. @param {() => Promise<{toml: string}>} plan @param {AbortSignal} signal */
function jobFileView(plan, signal) {
  const content = h('div', { id: 'job-file' });
  const problem = h('div', { class: 'outcome', 'aria-live': 'polite' });
  let timer = 0;
  const load = async () => {
    const own = timer;
    const result = await plan().catch(jobError);
    if (own !== timer) return;
    const failed = result instanceof Element;
    problem.replaceChildren(...(failed ? [result] : []));
    content.replaceChildren(failed ? result.cloneNode(true) : h('pre', {}, result.toml));
  };
  signal.addEventListener('abort', () => clearTimeout(timer));
  return {
    problem,
    element: card('Job file',
      muted(prose('This file describes the same job. To run it with `sluice run FILE`, replace each `***` with its secret.')), content),
    refresh() {
      clearTimeout(timer);
      timer = setTimeout(load, PLAN_DELAY_MS);
    },
  };
}

/** @param {PluginList} plugins @param {Cluster | null} cluster @param {AbortSignal} signal */
export function jobForm(plugins, cluster, signal) {
  const name = h('input', { name: 'name', required: true, maxlength: 40, autocapitalize: 'none' });
  /** @type {JobRequest} */
  const ask = (step, fields = {}) => api.post(`jobs/${step}`, { job: jobText(), ...fields });
  const source = jobEnd('source', plugins, cluster, ask);
  const sink = jobEnd('sink', plugins, cluster, ask);
  const file = jobFileView(() => (tables.picked()?.length === 0 ? Promise.reject(new Error(NO_TABLE)) : ask('plan')), signal);
  const tables = tablePicker(ask, () => file.refresh());

  function jobText() {
    const picked = tables.picked();
    const settings = source.entries().map(([key, value]) => [key, key === 'tables' && picked?.length ? `[${picked.map(tomlString)}]` : value]);
    return `${EDITION_LINE}\nname = ${tomlString(name.value.trim())}\nsource = ${tomlTable(settings)}\nsink = ${tomlTable(sink.entries())}\n`;
  }

  async function start() {
    if (tables.picked()?.length === 0) return notice('bad', NO_TABLE);
    const job = jobText();
    const passed = await Promise.all([source.test(), sink.test()]);
    if (signal.aborted) return null;
    if (passed.includes(false)) {
      (passed[0] ? sink : source).element.scrollIntoView({ block: 'center' });
      return notice('bad', `The job was not created, because the ${passed[0] ? 'sink' : 'source'} did not pass its test.`);
    }
    const created = await api.post('jobs', { job });
    await monitor.update();
    toast([`Started ${created.name}.`, ...created.warnings].join(' Warning: '));
    location.hash = '#/';
    return null;
  }

  const steps = stack(source.element, sink.element, tables.element, file.element);
  const submit = submitButton('Start job');
  const element = form([
    card('', h('div', { class: 'fields' }, field('Source', source.choice), field('Sink', sink.choice),
      field('Name', name, 'Lower-case words joined by underscores, such as `orders`.')), file.problem),
    steps,
  ], submit, () => start().catch(jobError));
  const update = () => {
    steps.hidden = submit.disabled = !source.connector() || !sink.connector();
    if (!steps.hidden && name.value) file.refresh();
    file.element.hidden = !name.value;
  };
  element.oninput = element.onchange = ({ target, type }) => {
    const isTyping = type === 'input' && target instanceof Element;
    if (target === source.choice || (isTyping && target.matches('[name="source.tables"]'))) tables.reset(source.connector());
    if (isTyping) element.querySelector(':scope > .outcome')?.replaceChildren();
    update();
  };
  // Enter in a field must not start a half-configured job.
  element.onkeydown = ({ key, target }) => key !== 'Enter' || !(target instanceof HTMLInputElement || target instanceof HTMLSelectElement);
  update();
  return element;
}
