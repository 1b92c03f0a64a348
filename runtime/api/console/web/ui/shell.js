// SPDX-License-Identifier: Apache-2.0
// The frame around every page: navigation and connection status.
import { monitor } from '../data/monitor.js';
import { session } from '../data/session.js';
import { createBanner } from './banner.js';
import { button } from './controls.js';
import { toasts } from './dialogs.js';
import { h, render, svg } from './dom.js';
import { currentPath } from './links.js';
import { switchTheme } from './theme.js';
import { badge, navLinks } from './widgets.js';

export const logo = () => h('img', { src: 'console/icon.svg', alt: '', width: 26, height: 26 });

function themeButton() {
  return h('button', { class: 'quiet', title: 'Switch theme', 'aria-label': 'Switch theme', onclick: switchTheme },
    svg('svg', { viewBox: '0 0 16 16', width: 16, height: 16 },
      svg('circle', { cx: 8, cy: 8, r: 6.5, fill: 'none', stroke: 'currentColor', 'stroke-width': 1.5 }),
      svg('path', { d: 'M8 2a6 6 0 0 1 0 12z', fill: 'currentColor' })));
}

/** @param {KeyboardEvent} event */
function focusSearchOnSlash(event) {
  const search = document.querySelector('input[type=search]');
  if (event.key !== '/' || document.activeElement?.matches('input, textarea, select') || !(search instanceof HTMLElement)) return;
  event.preventDefault();
  search.focus();
}

export function createShell() {
  const nav = h('nav', { 'aria-label': 'Main' });
  const connection = h('span');
  const banner = createBanner();
  const main = h('main', { tabindex: -1 });
  const account = session.identity.auth_required && [
    h('span', { class: 'muted' }, session.label),
    button('Sign out', () => session.signOut(), 'quiet'),
  ];
  const brand = h('a', { class: 'brand', href: '#/' }, logo(), 'Sluice');
  document.body.replaceChildren(h('header', { class: 'top' }, brand, nav, connection, account, themeButton()), banner, main, toasts);
  document.addEventListener('keydown', focusSearchOnSlash);
  monitor.addEventListener('update', () => {
    const failed = monitor.error !== null;
    render(connection, failed ? badge('bad', 'reconnecting') : badge('good', 'live'));
    main.classList.toggle('stale', failed);
  });

  return {
    /** @param {HTMLElement} page */
    show(page) {
      const sections = { '#/': 'Overview', '#/topics': 'Topics', '#/groups': 'Groups', '#/cluster': 'Cluster' };
      const section = `#/${currentPath()[0]}`;
      render(nav, session.isLimited ? navLinks({ '#/topics': 'Topics' }, '#/topics') : navLinks(sections, section in sections ? section : '#/'));
      document.querySelectorAll('dialog').forEach((dialog) => dialog.close());
      main.replaceChildren(page);
      document.title = `${page.querySelector('h1, h2')?.textContent} · Sluice`;
      main.focus({ preventScroll: true });
      window.scrollTo(0, 0);
    },
  };
}
