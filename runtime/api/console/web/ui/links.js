// SPDX-License-Identifier: Apache-2.0
// The console's URLs. They mirror the API's paths in the fragment.
import { connectorPath, topicPath } from '../data/api.js';
import { h } from './dom.js';

/** @param {string} key */
export const connectorHref = (key, tab = '') => `#/${connectorPath(key)}${tab && `/${tab}`}`;

/** @param {string} name @param {(string | Int64)[]} position optionally a partition, then an offset */
export const topicHref = (name, ...position) => ['#', topicPath(name), ...position].join('/');

/** @param {string} key */
export const connectorLink = (key) => h('a', { href: connectorHref(key) }, key);

/** @param {string} name */
export const jobLink = (name) => h('a', { href: `#/jobs/${encodeURIComponent(name)}` }, name);

/** @param {string} name */
export const topicLink = (name) => h('a', { href: topicHref(name) }, name);

/** @param {string} topic @param {number} partition @param {Int64} offset */
export function recordLink(topic, partition, offset) {
  return h('a', { href: topicHref(topic, partition, offset) }, `${topic}, partition ${partition}, offset ${offset}`);
}

export function currentPath() {
  const segments = location.hash.split('/').slice(1);
  try {
    return segments.map(decodeURIComponent);
  } catch {
    return segments;
  }
}
