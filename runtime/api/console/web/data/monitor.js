// SPDX-License-Identifier: Apache-2.0
// Polls the connector and topic lists for all pages, and keeps their rate histories.
import { api } from './api.js';
import { RateHistory } from './history.js';
import { poll } from './poll.js';
import { session } from './session.js';

/** @typedef {Connector & {history: RateHistory}} LiveConnector */
/** @typedef {Topic & {history: RateHistory, records: bigint, bytes: bigint, problem: string}} LiveTopic */

/** @param {Int64[]} values */
export const sum = (values) => values.map(BigInt).reduce((total, value) => total + value, 0n);

class Monitor extends EventTarget {
  /** @type {Map<string, LiveConnector>} */
  connectors = new Map();
  /** @type {Map<string, LiveTopic>} */
  topics = new Map();
  /** @type {unknown} why the last poll failed, or null */
  error = null;
  loaded = false;
  refresh = () => {};

  start() {
    this.refresh = poll(() => this.update());
  }

  /** Calls `draw` after each poll once there is data. @param {AbortSignal} signal @param {() => void} draw */
  watch(signal, draw) {
    this.addEventListener('update', () => this.loaded && draw(), { signal });
    if (this.loaded) draw();
  }

  async update() {
    const results = await Promise.allSettled([!session.isLimited && this.#updateConnectors(), this.#updateTopics()]);
    this.error = results.find((result) => result.status === 'rejected')?.reason ?? null;
    if (session.isLimited && !this.error) this.loaded = true;
    if (this.error) [...this.connectors.values(), ...this.topics.values()].forEach(({ history }) => history.interrupt());
    this.dispatchEvent(new Event('update'));
  }

  async #updateConnectors() {
    /** @type {{connectors: Connector[]}} */
    const { connectors } = await api.get('connectors');
    const now = performance.now();
    this.connectors = new Map(connectors.map((connector) => {
      const history = this.connectors.get(connector.key)?.history ?? new RateHistory();
      // A connector reports zero until it has loaded its stored counters.
      const counting = connector.out > 0 || connector.state === 'running';
      history.add(now, counting ? BigInt(connector.out) : null, Number(connector.lag_records));
      return [connector.key, { ...connector, history }];
    }));
    this.loaded = true;
  }

  async #updateTopics() {
    /** @type {{topics: Topic[]}} */
    const { topics } = await api.get('topics');
    const now = performance.now();
    this.topics = new Map(topics.map((topic) => {
      const history = this.topics.get(topic.name)?.history ?? new RateHistory();
      const total = (/** @type {'next_offset' | 'records' | 'size_bytes'} */ name) => sum(topic.partitions.map((row) => row[name]));
      const problem = topic.partitions.find((row) => row.refused)?.refused ?? '';
      history.add(now, problem ? null : total('next_offset'));
      return [topic.name, { ...topic, history, problem, records: total('records'), bytes: total('size_bytes') }];
    }));
  }
}

export const monitor = new Monitor();
