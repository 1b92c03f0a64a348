// SPDX-License-Identifier: Apache-2.0
// A time series drawn by Chart.js, which is loaded when the first chart is shown.
import { h } from './dom.js';
import { compact, duration, exact } from './format.js';
import { loadedOnce } from './regions.js';
import { card } from './widgets.js';

/** @typedef {{x: number, y: number | null}} Point x is the age in seconds */

const LIBRARY_URL = new URL('../vendor/chart.js', import.meta.url).href;
// A canvas does not follow the theme, so these suit both light and dark.
const LABEL_COLOR = '#788494';
const GRID_COLOR = '#78849426';

/** @param {number} seconds */
const ago = (seconds) => (seconds < 1 ? 'now' : `${duration(seconds)} ago`);

/** @param {string} color */
function chartConfig(color) {
  const callbacks = {
    title: (/** @type {{parsed: Point}[]} */ [item]) => ago(item.parsed.x),
    label: (/** @type {{parsed: Point}} */ item) => exact(Math.round((item.parsed.y ?? 0) * 100) / 100),
  };
  const grid = { color: GRID_COLOR, drawBorder: false, drawTicks: false };
  const ticks = { color: LABEL_COLOR, maxRotation: 0, maxTicksLimit: 6, padding: 8, precision: 0 };
  return {
    type: 'line',
    data: { datasets: [{ borderColor: color, backgroundColor: `${color}22`, borderWidth: 2, pointRadius: 0, fill: true }] },
    options: {
      animation: false,
      maintainAspectRatio: false,
      interaction: { mode: 'nearest', axis: 'x', intersect: false },
      plugins: { legend: { display: false }, tooltip: { displayColors: false, callbacks } },
      scales: {
        x: { type: 'linear', reverse: true, min: 0, suggestedMax: 60, grid, ticks: { ...ticks, stepSize: 30, callback: ago } },
        y: { min: 0, suggestedMax: 4, grid, ticks: { ...ticks, callback: compact } },
      },
    },
  };
}

/**
 * @param {string} title @param {string} color as #rrggbb @param {AbortSignal} signal
 * @param {(draw: (points: Point[]) => void) => void} subscribe called once the chart exists
 */
export function chartCard(title, color, signal, subscribe) {
  return card(title, loadedOnce(async () => {
    await import(LIBRARY_URL);
    signal.throwIfAborted();
    const Chart = Reflect.get(globalThis, 'Chart');
    const canvas = h('canvas', { role: 'img', 'aria-label': `Chart: ${title}` });
    const frame = h('div', { class: 'chart' }, canvas);
    Chart.defaults.font.family = getComputedStyle(document.body).fontFamily;
    const chart = new Chart(canvas, chartConfig(color));
    signal.addEventListener('abort', () => chart.destroy());
    subscribe((points) => {
      chart.data.datasets[0].data = points;
      chart.update();
    });
    return frame;
  }));
}
