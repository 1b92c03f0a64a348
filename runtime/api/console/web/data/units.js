// SPDX-License-Identifier: Apache-2.0
// Sizes and durations as a connector file writes them, such as 10GiB and 7d. Nothing is rounded.

/** @typedef {Record<string, bigint>} Units from the largest to 1 */

/** @type {Units} */
export const SIZE_UNITS = { TiB: 1n << 40n, GiB: 1n << 30n, MiB: 1n << 20n, KiB: 1n << 10n, B: 1n };
/** @type {Units} */
export const TIME_UNITS = { d: 86_400_000n, h: 3_600_000n, m: 60_000n, s: 1000n, ms: 1n };

/** @param {Int64 | null} value @param {Units} units */
export function withUnit(value, units) {
  if (value === null) return '';
  const [unit, factor] = Object.entries(units).find(([, size]) => BigInt(value) % size === 0n) ?? ['', 1n];
  return `${BigInt(value) / factor}${unit}`;
}

/** Returns null for an empty text. @param {string} label @param {string} text @param {Units} units */
export function parseUnit(label, text, units) {
  if (!text.trim()) return null;
  const [, count, unit] = /^(\d+) ?([a-z]+)$/i.exec(text.trim()) ?? ['', '', ''];
  if (!Object.hasOwn(units, unit)) throw new Error(`${label} must be a whole number followed by one of ${Object.keys(units).join(', ')}.`);
  return BigInt(count) * units[unit];
}
