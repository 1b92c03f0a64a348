// SPDX-License-Identifier: Apache-2.0
// Numbers and times as text.

const EXACT = new Intl.NumberFormat('en');
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

/** @param {Int64} value */
export const exact = (value) => EXACT.format(value);

/** Three significant digits, for rates and summaries. Never for offsets. @param {Int64} value */
export const compact = (value) => COMPACT.format(value);

/** @param {number | null | undefined} perSecond */
export const rate = (perSecond) => (typeof perSecond === 'number' ? `${compact(Math.round(perSecond * 10) / 10)}/s` : '–');

/** @param {Int64} count @param {string} noun */
export const plural = (count, noun, format = exact) => `${format(count)} ${noun}${Number(count) === 1 ? '' : 's'}`;

/** The API also reports an unknown size as zero. @param {Int64} count */
export function bytes(count) {
  if (!count) return '–';
  const unit = Math.floor(Math.log2(Number(count) || 1) / 10);
  return unit ? `${(Number(count) / 1024 ** unit).toFixed(1)} ${'KMGTPE'[unit - 1]}iB` : `${count} B`;
}

/** @param {number} seconds */
export function duration(seconds) {
  const parts = Object.entries({ d: seconds / 86400, h: (seconds / 3600) % 24, m: (seconds / 60) % 60, s: seconds % 60 });
  const first = parts.findIndex(([, count]) => count >= 1);
  if (first < 0) return '0s';
  return parts.slice(first, first + 2).filter(([, count]) => count >= 1).map(([unit, count]) => Math.floor(count) + unit).join(' ');
}

/** @param {string} timestamp RFC 3339 */
export const age = (timestamp) => duration((Date.now() - Date.parse(timestamp)) / 1000);

/** @param {string} timestamp RFC 3339 in UTC */
export const time = (timestamp) => timestamp.slice(0, 23).replace('T', ' ');
