// SPDX-License-Identifier: Apache-2.0
// Parts of a page that show "Loading…", and then their content or an error.
import { monitor } from '../data/monitor.js';
import { poll } from '../data/poll.js';
import { render } from './dom.js';
import { errorNotice, loading, stack } from './widgets.js';

/** @param {() => Promise<HTMLElement>} load */
export function loadedOnce(load) {
  const region = stack(loading());
  load().catch(errorNotice).then((content) => region.replaceChildren(content));
  return region;
}

/** Keeps its content during an outage, which the banner reports. @param {AbortSignal} signal @param {() => Promise<Child>} load */
export function polled(signal, load) {
  const region = stack(loading());
  poll(async () => {
    try {
      render(region, await load());
    } catch (error) {
      if (!monitor.error) render(region, errorNotice(error));
    }
  }, signal);
  return region;
}

/** Redrawn from the monitor's data. @param {AbortSignal} signal @param {() => Child} view @param {HTMLElement} [filter] */
export function monitored(signal, view, filter) {
  const region = stack(loading());
  const draw = () => render(region, view());
  monitor.watch(signal, draw);
  filter?.addEventListener('input', draw);
  return region;
}
