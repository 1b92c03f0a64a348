// SPDX-License-Identifier: Apache-2.0
// The dialogs that create a topic, change its options and add partitions.
import { api, topicPath } from '../data/api.js';
import { monitor } from '../data/monitor.js';
import { parseUnit, SIZE_UNITS, TIME_UNITS, withUnit } from '../data/units.js';
import { field, form, select, submitButton } from '../ui/controls.js';
import { confirmAction, openDialog, toast } from '../ui/dialogs.js';
import { h } from '../ui/dom.js';
import { plural } from '../ui/format.js';
import { topicHref } from '../ui/links.js';
import { notice } from '../ui/widgets.js';

/** @type {Topic['options']} */
const DEFAULTS = {
  retention: { bytes: null, age_ms: null, hard_bytes: null, wait_for_consumers: false },
  compression: 'lz4',
  cleanup: 'delete',
  tombstone_age_ms: 86_400_000,
  timestamp_type: 'create_time',
  partitioner: 'xxh3',
  batch_bytes_max: null,
};

/** `changes` returns only the edited options, so that saving cannot overwrite the others. @param {Topic['options']} options */
function optionFields({ retention, ...options }) {
  /** @param {string} name @param {string} label @param {Int64 | null} value @param {Record<string, bigint>} units @param {string} help */
  const amount = (name, label, value, units, help, placeholder = 'No limit') => {
    const initial = withUnit(value, units);
    const control = h('input', { name, value: initial, placeholder, required: !placeholder });
    return { name, initial, control, element: field(label, control, help), read: () => parseUnit(label, control.value, units) };
  };
  /** @param {string} name @param {string} label @param {string | boolean} value @param {string[]} choices @param {string} help */
  const choice = (name, label, value, choices, help) => {
    const control = Object.assign(select(name, choices.map((text) => [text])), { value: String(value) });
    const read = () => (typeof value === 'boolean' ? control.value === 'true' : control.value);
    return { name, initial: String(value), control, element: field(label, control, help), read };
  };
  const all = [
    amount('retention_age_ms', 'Retention time', retention.age_ms, TIME_UNITS, 'Such as `7d` or `12h`.'),
    amount('retention_bytes', 'Retention size', retention.bytes, SIZE_UNITS, 'Per partition, such as `10GiB`.'),
    choice('wait_for_consumers', 'Wait for sinks', retention.wait_for_consumers, ['false', 'true'],
      'With `false`, retention deletes records that a sink has not read.'),
    amount('hard_bytes', 'Hard limit', retention.hard_bytes, SIZE_UNITS,
      'A larger partition loses its oldest records, even unread ones and without any other limit.'),
    choice('cleanup', 'Cleanup', options.cleanup, ['delete', 'compact', 'compact,delete'], '`compact` keeps the last record of each key.'),
    amount('tombstone_age_ms', 'Tombstone age', options.tombstone_age_ms, TIME_UNITS, 'How long compaction keeps a null payload.', ''),
    choice('compression', 'Compression', options.compression, ['lz4', 'zstd', 'none'], 'Applies to new records.'),
    choice('partitioner', 'Partitioner', options.partitioner, ['xxh3', 'murmur2'], '`murmur2` places keys as the Java client of Kafka does.'),
    choice('timestamp_type', 'Timestamp type', options.timestamp_type, ['create_time', 'log_append_time'], 'What Kafka clients see.'),
    amount('batch_bytes_max', 'Batch limit', options.batch_bytes_max, SIZE_UNITS, 'For Kafka clients.'),
  ];
  const changes = () => Object.fromEntries(all.filter((one) => one.control.value !== one.initial).map((one) => [one.name, one.read()]));
  return { elements: all.map((one) => one.element), changes };
}

/**
 * Posts the body, but first shows the daemon's warnings about it, if there are any, and waits for a second press of the button.
 * @param {{title: string, content: Child, verb: string, path: string, done: string}} change @param {() => object} body
 */
function openReviewedChange({ title, content, verb, path, done }, body) {
  let reviewed = false;
  const element = form(content, submitButton(verb), async () => {
    const fields = body();
    /** @type {{warnings: string[]}} */
    const { warnings } = await api.post(path, { ...fields, dry_run: true });
    if (warnings.length && !reviewed) {
      reviewed = true;
      return notice('warn', `Nothing was changed. Press "${verb}" again to proceed.`, ...warnings);
    }
    await api.post(path, fields);
    monitor.refresh();
    toast(done);
    dialog.close();
    return null;
  });
  element.oninput = element.onchange = () => {
    reviewed = false;
  };
  const dialog = openDialog(title, element);
}

export function openCreateTopicDialog() {
  const name = h('input', { name: 'name', required: true, placeholder: 'stream/topic' });
  const partitions = h('input', { name: 'partitions', type: 'number', required: true, min: 1, max: 4096, value: 1 });
  const options = optionFields(DEFAULTS);
  const content = h('div', { class: 'fields' }, field('Name', name), field('Partitions', partitions), options.elements);
  confirmAction({ title: 'New topic', content, verb: 'Create topic' }, async () => {
    const topic = await api.post('topics', { name: name.value.trim(), partitions: partitions.valueAsNumber, ...options.changes() });
    monitor.refresh();
    location.assign(topicHref(topic.name));
    return `Created ${topic.name}.`;
  });
}

/** @param {Topic} topic */
export function openTopicOptionsDialog({ name, options }) {
  const fields = optionFields(options);
  const content = [
    h('div', { class: 'fields' }, fields.elements),
    h('p', { class: 'muted' }, 'A lower limit deletes records at once. This cannot be undone.'),
  ];
  const path = `${topicPath(name)}/options`;
  openReviewedChange({ title: `Configure ${name}`, content, verb: 'Save', path, done: `Saved the options of ${name}.` }, fields.changes);
}

/** @param {Topic} topic */
export function openAddPartitionsDialog({ name, partitions: { length } }) {
  const total = h('input', { name: 'total', type: 'number', required: true, min: length + 1, max: 4096, value: length + 1 });
  const content = field('New total', total, `The topic has ${plural(length, 'partition')}. Partitions cannot be removed.`);
  const path = `${topicPath(name)}/partitions`;
  openReviewedChange({ title: `Add partitions to ${name}`, content, verb: 'Add partitions', path, done: `Added partitions to ${name}.` },
    () => ({ total: total.valueAsNumber }));
}
