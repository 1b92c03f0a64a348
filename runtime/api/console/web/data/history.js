// SPDX-License-Identifier: Apache-2.0

const HISTORY_MS = 5 * 60_000;
const STEP_MIN_MS = 1000;
const STEP_MAX_MS = 30_000;

/** Recent rates of one record counter, and the lag at the same times. */
export class RateHistory {
  /** @type {{at: number, rate: number | null, lag: number}[]} */
  samples = [];
  /** @type {bigint | null} */
  #total = null;

  /** Records per second, or null if unknown. */
  get rate() {
    return this.samples.at(-1)?.rate ?? null;
  }

  /** @param {number} at milliseconds @param {bigint | null} total null while the counter is unavailable */
  add(at, total, lag = 0) {
    const elapsed = at - (this.samples.at(-1)?.at ?? -Infinity);
    if (elapsed < STEP_MIN_MS) return;
    const added = total === null || this.#total === null ? -1 : Number(total - this.#total);
    this.#total = total;
    this.samples = this.samples.filter((sample) => at - sample.at <= HISTORY_MS);
    this.samples.push({ at, lag, rate: added >= 0 && elapsed <= STEP_MAX_MS ? (added * 1000) / elapsed : null });
  }

  /** The counter may jump, as it does when the daemon restarts, so the next sample has no rate. */
  interrupt() {
    this.#total = null;
  }
}
