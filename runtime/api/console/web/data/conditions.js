// SPDX-License-Identifier: Apache-2.0
// Polls what is wrong with this node and its cluster, for the banner.
import { api, getCluster } from './api.js';
import { poll } from './poll.js';

class Conditions extends EventTarget {
  /** @type {Problem[]} */
  problems = [];
  /** @type {Cluster | null} */
  cluster = null;
  #standalone = false;

  start() {
    poll(() => this.#update());
  }

  /** A failed request keeps the previous result. The monitor reports the outage. */
  async #update() {
    const [node, cluster] = await Promise.allSettled([api.get('problems'), this.#standalone ? null : getCluster()]);
    if (node.status === 'fulfilled') this.problems = node.value.problems;
    if (cluster.status === 'fulfilled') {
      this.cluster = cluster.value;
      this.#standalone = cluster.value === null;
    }
    this.dispatchEvent(new Event('update'));
  }
}

export const conditions = new Conditions();
