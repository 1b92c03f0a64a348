// SPDX-License-Identifier: Apache-2.0
import { api, connectorPath } from '../data/api.js';
import { time } from '../ui/format.js';
import { polled } from '../ui/regions.js';
import { badge, emptyState, table } from '../ui/widgets.js';

/** @type {Record<string, Tone | undefined>} */
const LEVEL_TONES = { warn: 'warn', error: 'bad' };

/** @param {string} key @param {AbortSignal} signal */
export function logsTab(key, signal) {
  return polled(signal, async () => {
    /** @type {{lines: {time: string, level: string, message: string}[]}} */
    const { lines } = await api.get(`${connectorPath(key)}/logs?limit=200`);
    if (!lines.length) return emptyState('No recent log messages');
    return table(lines.toReversed(), [
      ['Time (UTC)', (line) => time(line.time), 'muted'],
      ['Level', (line) => badge(LEVEL_TONES[line.level] ?? 'idle', line.level)],
      ['Message', (line) => line.message, 'mono wrap'],
    ]);
  });
}
