// SPDX-License-Identifier: Apache-2.0
// The dialog that resets a sink's offsets.
import { api, connectorPath } from '../data/api.js';
import { monitor } from '../data/monitor.js';
import { field, select } from '../ui/controls.js';
import { confirmAction } from '../ui/dialogs.js';
import { h } from '../ui/dom.js';
import { notice } from '../ui/widgets.js';

/** @param {Connector} sink */
export function openSeekDialog({ key, topics }) {
  const target = select('target', [['earliest', 'The oldest record'], ['latest', 'The end'], ['offset', 'An offset'], ['time', 'A time']]);
  const value = h('input', { name: 'position', required: true, disabled: true });
  const topic = select('topic', [['', 'All topics'], ...topics.map((name) => [name])]);
  const partition = h('input', { name: 'partition', pattern: '\\d+', placeholder: 'All partitions' });
  target.onchange = () => {
    value.placeholder = { offset: '0', time: new Date().toISOString() }[target.value] ?? '';
    value.pattern = target.value === 'offset' ? '\\d+' : '.+';
    value.disabled = !value.placeholder;
  };
  const content = [
    h('div', { class: 'fields' }, field('Move to', target), field('Offset or time', value), field('Topic', topic), field('Partition', partition)),
    notice('warn', 'Moving forward skips records. Moving back delivers them again.',
      'The sink restarts and its record counts are reset. A sink that stores its own offsets still skips the records it has.'),
  ];
  confirmAction({ title: `Seek ${key}`, content, verb: 'Reset offsets', danger: true }, async () => {
    await api.post(`${connectorPath(key)}/seek`, {
      to: value.disabled ? target.value : undefined,
      offset: target.value === 'offset' ? BigInt(value.value) : undefined,
      time: target.value === 'time' ? value.value.trim() : undefined,
      topic: topic.value || undefined,
      partition: partition.value ? BigInt(partition.value) : undefined,
    });
    monitor.connectors.get(key)?.history.interrupt();
    monitor.refresh();
    return `Reset the offsets of ${key}.`;
  });
}
