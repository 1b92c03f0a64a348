// SPDX-License-Identifier: Apache-2.0
// The console follows the system's colour scheme until the user switches it.

const STORAGE_NAME = 'sluice.theme';
const root = document.documentElement;

export function restoreTheme() {
  root.dataset.theme = localStorage.getItem(STORAGE_NAME) ?? '';
}

export function switchTheme() {
  const system = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  const next = (root.dataset.theme || system) === 'dark' ? 'light' : 'dark';
  localStorage.setItem(STORAGE_NAME, next === system ? '' : next);
  restoreTheme();
}
