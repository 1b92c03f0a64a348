// SPDX-License-Identifier: Apache-2.0
/** @import { LiveConnector } from './monitor.js' */
import { byHealth } from './health.js';

/** @typedef {{sources: LiveConnector[], topics: string[], sinks: LiveConnector[]}} Pipeline */

/** The sources come first. @param {string} name @param {LiveConnector[]} connectors */
export function connectorsOfJob(name, connectors) {
  return connectors.filter(({ job }) => job === name).sort((a, b) => Number(a.type === 'sink') - Number(b.type === 'sink'));
}

/**
 * Groups connectors that share topics or a job. Unhealthy pipelines come first, and so do the unhealthy connectors of a pipeline.
 * @param {LiveConnector[]} connectors
 * @returns {Pipeline[]}
 */
export function groupPipelines(connectors) {
  const uses = Map.groupBy(connectors.flatMap((connector) => connector.topics.map((topic) => ({ topic, connector }))), (use) => use.topic);
  const jobs = Map.groupBy(connectors.filter(({ job, type }) => job && type), ({ job }) => job);
  const ungrouped = new Set(connectors.toSorted(byHealth));
  const pipelines = [];
  for (const first of ungrouped) {
    const members = new Set([first]);
    const topics = new Set();
    // Iterating over a Set also visits the members that are added on the way.
    for (const member of members) {
      ungrouped.delete(member);
      if (member.type) jobs.get(member.job)?.forEach((other) => members.add(other));
      for (const topic of member.topics.filter((name) => !topics.has(name))) {
        topics.add(topic);
        uses.get(topic)?.forEach((use) => members.add(use.connector));
      }
    }
    const { sources = [], sinks = [] } = Object.groupBy([...members].sort(byHealth), ({ type }) => (type === 'sink' ? 'sinks' : 'sources'));
    pipelines.push({ sources, topics: [...topics], sinks });
  }
  return pipelines;
}
