// SPDX-License-Identifier: Apache-2.0
// Decides which connectors need attention.

/** @type {Record<string, Tone | undefined>} */
const STATE_TONES = { running: 'good', starting: 'idle', paused: 'idle', stopping: 'idle', stopped: 'idle', stalled: 'bad', error: 'bad' };

/** @param {string} state */
export const stateTone = (state) => STATE_TONES[state] ?? 'warn';

/** Zero for a tone that needs no attention. @param {Tone} tone */
export const urgency = (tone) => ({ good: 0, idle: 0, warn: 1, bad: 2 })[tone];

/**
 * The last error of a running connector is history, so it is not a problem.
 * @param {ConnectorState} connector
 * @returns {{tone: Tone, label: string, problem: string}}
 */
export function healthOf({ state, last_error: error, conditions, config_rejected: rejected, unavailable, held_tables: held }) {
  if (unavailable) return { tone: 'bad', label: 'unavailable', problem: unavailable };
  const tone = stateTone(state);
  const condition = conditions.find(({ severity }) => severity !== 'info')?.text;
  const waitsForSink = state === 'stalled' ? conditions.find(({ code }) => code === 'pipeline.sink_behind')?.text : undefined;
  if (urgency(tone)) return { tone, label: state, problem: waitsForSink ?? error?.text ?? rejected ?? 'No error has been reported yet.' };
  const heldLabel = `${held} ${held === 1 ? 'table' : 'tables'} held`;
  if (held) return { tone: 'bad', label: heldLabel, problem: condition ?? 'Open the connector to see the cause.' };
  const problem = condition ?? rejected ?? '';
  return { tone: problem ? 'warn' : tone, label: problem && state === 'running' ? 'warning' : state, problem };
}

/** A sink that has not claimed its partitions reports zero. @param {Connector} sink */
export const isLagKnown = (sink) => sink.lag_known ?? (sink.lag_records > 0 || sink.state === 'running' || sink.state === 'paused');

export const byName = new Intl.Collator('en', { numeric: true }).compare;

/** Orders connectors by urgency, then by key. @param {ConnectorState} a @param {ConnectorState} b */
export const byHealth = (a, b) => urgency(healthOf(b).tone) - urgency(healthOf(a).tone) || byName(a.key, b.key);
