// SPDX-License-Identifier: Apache-2.0
import { request } from '../data/api.js';
import { session } from '../data/session.js';
import { field, form, submitButton } from '../ui/controls.js';
import { h } from '../ui/dom.js';
import { logo } from '../ui/shell.js';
import { card, row } from '../ui/widgets.js';

/** @param {() => void} onSignedIn */
export function signInPage(onSignedIn) {
  const input = h('input', { type: 'password', name: 'api_key', required: true, autofocus: true, autocomplete: 'current-password' });
  async function signIn() {
    const key = input.value.trim();
    /** @type {Identity | null} */
    const identity = /^[ -~]{1,512}$/.test(key) ? await (await request('GET', 'whoami', null, key)).json() : null;
    if (!identity?.role) throw new Error('This API key is not valid.');
    session.signIn(key, identity);
    onSignedIn();
  }
  const help = 'One of the `[[http.api_keys]]` in sluice.toml. This tab keeps it until you sign out or close it.';
  return h('main', { class: 'sign-in' },
    card('', row(logo(), h('h1', {}, 'Sign in to Sluice')), form(field('API key', input, help), submitButton('Sign in'), signIn)));
}
