// SPDX-License-Identifier: Apache-2.0
/** @import { Log } from '../data/logs.js' */
import { PAGE_SIZE, readBefore } from '../data/logs.js';
import { poll } from '../data/poll.js';
import { button } from './controls.js';
import { h, render } from './dom.js';
import { errorNotice, loading, row, stack } from './widgets.js';

/** @typedef {{from: bigint} | {before: bigint} | 'tail'} Position */

/**
 * Pages through a log, newest record first, or follows its tail.
 * @template {StoredRecord} T
 */
export class Pager {
  controls = row();
  content = stack(loading());
  #log;
  #view;
  #position;
  #wake;
  #outdated = true;
  #bounds = { first: 0n, end: 0n };

  /** @param {Log<T>} log @param {(records: T[]) => Child} view @param {AbortSignal} signal @param {Position} position */
  constructor(log, view, signal, position = 'tail') {
    this.#log = log;
    this.#view = view;
    this.#position = position;
    this.#wake = poll(() => this.#load(), signal);
  }

  /** Without an argument, reloads the page. @param {Position} position */
  go(position = this.#position) {
    this.#position = position;
    this.#outdated = true;
    this.#wake();
  }

  async #load() {
    const [position, outdated, known] = [this.#position, this.#outdated || this.#log.changesInPlace, this.#bounds];
    if (position !== 'tail' && !outdated) return;
    this.#outdated = false;
    try {
      this.#bounds = await this.#log.bounds();
      if (!outdated && known.first === this.#bounds.first && known.end === this.#bounds.end) return;
      const records = await this.#read(position);
      if (position !== this.#position) return;
      render(this.content, this.#view(records.toReversed()));
      this.#drawControls(records);
    } catch (error) {
      this.#outdated = true;
      render(this.content, errorNotice(error));
    }
  }

  /** A position outside the log gives the nearest page. @param {Position} position */
  async #read(position) {
    const { first, end } = this.#bounds;
    if (position === 'tail') return readBefore(this.#log, first, end);
    if ('before' in position) {
      const older = await readBefore(this.#log, first, position.before < end ? position.before : end);
      return older.length ? older : this.#log.read(first, PAGE_SIZE);
    }
    const newer = position.from < end ? await this.#log.read(position.from > first ? position.from : first, PAGE_SIZE) : [];
    return newer.length ? newer : readBefore(this.#log, first, end);
  }

  /** @param {T[]} records */
  #drawControls(records) {
    const { first, end } = this.#bounds;
    const oldest = BigInt(records[0]?.offset ?? first);
    const next = BigInt(records.at(-1)?.offset ?? end - 1n) + 1n;
    const live = this.#position === 'tail';
    render(this.controls,
      button('Oldest', () => this.go({ from: first }), '', oldest <= first),
      button('Older', () => this.go({ before: oldest }), '', oldest <= first),
      button('Newer', () => this.go({ from: next }), '', live),
      h('button', { 'aria-pressed': String(live), onclick: () => this.go(live ? { before: next } : 'tail') }, 'Live tail'));
  }
}
