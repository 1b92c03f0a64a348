// SPDX-License-Identifier: Apache-2.0

const INTERVAL_MS = 2000;

/**
 * Runs `task` now and then at intervals while the tab is visible. Runs never overlap.
 * @param {() => Promise<void>} task must handle its own errors
 * @param {AbortSignal} [signal] ends the polling
 * @returns {() => void} runs the task again as soon as possible
 */
export function poll(task, signal) {
  let timer = 0;
  let running = false;
  let requested = false;
  async function run() {
    clearTimeout(timer);
    requested = running;
    if (running || signal?.aborted || document.hidden) return;
    running = true;
    try {
      await task();
    } finally {
      running = false;
      timer = setTimeout(run, requested ? 0 : INTERVAL_MS);
    }
  }
  document.addEventListener('visibilitychange', run, { signal });
  run();
  return run;
}
