// SPDX-License-Identifier: Apache-2.0
// Reads partitions and dead-letter queues a page at a time, in either direction.
import { api, connectorPath, request, topicPath } from './api.js';
import { parseJson } from './json.js';

export const PAGE_SIZE = 25;

/**
 * @template {StoredRecord} T
 * @typedef {object} Log
 * @property {boolean} [changesInPlace] the status of its records can change, so a page must be read again
 * @property {() => Promise<{first: bigint, end: bigint}>} bounds
 * @property {(from: bigint, limit: number) => Promise<T[]>} read may return fewer than `limit` records if they are large
 */

/** @param {string} topic @param {Record<string, string>} query @returns {Promise<StoredRecord[]>} */
export async function readRecords(topic, query) {
  const response = await request('GET', `${topicPath(topic)}/records?${new URLSearchParams(query)}`);
  return (await response.text()).split('\n').filter(Boolean).map(parseJson);
}

/** @param {string} topic @param {string} partition @returns {Log<StoredRecord>} */
export function partitionLog(topic, partition) {
  return {
    async bounds() {
      /** @type {Topic} */
      const { partitions } = await api.get(topicPath(topic));
      const found = partitions[Number(partition)];
      if (!found || found.refused) throw new Error(found?.refused ?? `${topic} has no partition ${partition}`);
      return { first: BigInt(found.first_offset), end: BigInt(found.stable_offset) };
    },
    read: (from, limit) => readRecords(topic, { partition, offset: String(from), limit: String(limit), decode: 'true' }),
  };
}

/** @param {string} key @returns {Log<DeadLetter>} */
export function deadLetterLog(key) {
  const path = `${connectorPath(key)}/dead-letters`;
  return {
    changesInPlace: true,
    async bounds() {
      const { dead_letters: [oldest], high_watermark: end = 0 } = await api.get(`${path}?limit=1`);
      return { first: BigInt(oldest?.offset ?? end), end: BigInt(end) };
    },
    read: async (from, limit) => (await api.get(`${path}?offset=${from}&limit=${limit}`)).dead_letters,
  };
}

/** Bisects for the start of the offset gap that ends at `end`. @param {Log<StoredRecord>} log @param {bigint} first @param {bigint} end */
async function gapStart(log, first, end) {
  let [low, high] = [first, end];
  while (low < high) {
    const middle = (low + high) / 2n;
    const [record] = await log.read(middle, 1);
    if (record && record.offset < end) low = BigInt(record.offset) + 1n;
    else high = middle;
  }
  return low;
}

/**
 * Returns up to `size` records that directly precede `end`, oldest first. The API itself only reads forwards.
 * @template {StoredRecord} T
 * @param {Log<T>} log @param {bigint} first @param {bigint} end
 * @returns {Promise<T[]>}
 */
export async function readBefore(log, first, end, size = PAGE_SIZE) {
  if (end <= first) return [];
  const span = Math.min(size, Number(end - first));
  const records = (await log.read(end - BigInt(span), span)).filter(({ offset }) => offset < end);
  const last = records.at(-1);
  if (!last) return readBefore(log, first, await gapStart(log, first, end - BigInt(span)), size);
  const next = BigInt(last.offset) + 1n;
  const cutShort = next < end && (await log.read(next, 1)).some(({ offset }) => offset < end);
  return cutShort ? readBefore(log, first, end, records.length) : records;
}
