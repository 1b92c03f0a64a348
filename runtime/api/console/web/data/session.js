// SPDX-License-Identifier: Apache-2.0
// The API key and role of this browser tab.

const STORAGE_NAME = 'sluice.api_key';

export const session = {
  /** @type {Identity} */
  identity: { auth_required: false, role: null, key_name: null },

  get isAdmin() {
    return this.identity.role === 'admin';
  },

  get key() {
    return sessionStorage.getItem(STORAGE_NAME) ?? '';
  },

  /** @param {string} key @param {Identity} identity */
  signIn(key, identity) {
    sessionStorage.setItem(STORAGE_NAME, key);
    this.identity = identity;
  },

  /** Reloads the page, which discards everything that was read with the key. */
  signOut() {
    sessionStorage.removeItem(STORAGE_NAME);
    location.reload();
  },
};
