// SPDX-License-Identifier: Apache-2.0
// The totals and the problems of some connectors.
/** @import { LiveConnector } from '../data/monitor.js' */
import { byHealth, healthOf, isLagKnown } from '../data/health.js';
import { sum } from '../data/monitor.js';
import { h } from './dom.js';
import { age, compact, duration, plural, rate } from './format.js';
import { connectorHref } from './links.js';
import { badge, muted, stats } from './widgets.js';

const ALERTS_MAX = 4;

/** @param {LiveConnector[]} connectors */
const unhealthy = (connectors) => connectors.filter((connector) => healthOf(connector).problem).sort(byHealth);

/** @param {LiveConnector[]} connectors */
function totalRate(connectors) {
  const rates = connectors.flatMap(({ history }) => history.rate ?? []);
  return rate(rates.length ? rates.reduce((a, b) => a + b) : null);
}

/** @param {LiveConnector[]} connectors */
export function totals(connectors) {
  const { source = [], sink = [] } = Object.groupBy(connectors, ({ type }) => type ?? 'invalid');
  const behind = Math.max(0, ...sink.map((connector) => connector.lag_seconds));
  const delay = behind < 1 ? 'under a second' : `up to ${duration(behind)} behind`;
  const unknown = unhealthy(sink).filter((connector) => !isLagKnown(connector)).length;
  const dead = connectors.map((connector) => connector.dead_lettered).filter(Boolean);
  return stats(
    ['Records in', totalRate(source), `from ${plural(source.length, 'source')}`],
    ['Records out', totalRate(sink), `to ${plural(sink.length, 'sink')}`],
    ['Lag', compact(sum(sink.map((connector) => connector.lag_records))), unknown ? `unknown for ${plural(unknown, 'sink')}` : delay],
    ['Dead-lettered', compact(sum(dead)), dead.length ? `so far, by ${plural(dead.length, 'connector')}` : 'no rejected records']);
}

/** @param {LiveConnector[]} all */
export function alerts(all) {
  const connectors = unhealthy(all);
  const links = connectors.slice(0, ALERTS_MAX).map((connector) => {
    const { tone, label, problem } = healthOf(connector);
    const state = connector.state !== 'running' && `${connector.state} for ${age(connector.since)}`;
    return h('a', { class: `alert ${tone}`, href: connectorHref(connector.key) }, badge(tone, label), h('strong', {}, connector.key),
      h('span', { class: 'cause' }, problem), muted(connector.unavailable ? 'unavailable' : state));
  });
  return h('div', { class: 'alerts' }, links, connectors.length > ALERTS_MAX && muted(`${connectors.length - ALERTS_MAX} more are marked below.`));
}
