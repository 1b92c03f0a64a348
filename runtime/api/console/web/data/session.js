// SPDX-License-Identifier: Apache-2.0
// The API key and role of this browser tab.

const STORAGE_NAME = 'sluice.api_key';

export const session = {
  /** @type {Identity} */
  identity: { auth_required: false, role: null, key_name: null },

  get isAdmin() {
    return this.identity.role === 'admin';
  },

  get canProduce() {
    return this.isAdmin || this.identity.role === 'read_write';
  },

  /** A key that is limited to named streams can use only their topics. */
  get isLimited() {
    return Boolean(this.identity.streams);
  },

  /** The key's name and what limits it. */
  get label() {
    const limits = [!this.isAdmin && this.identity.role?.replace('_', '-'), this.identity.streams?.join(', ')].filter(Boolean);
    return limits.length ? `${this.identity.key_name} (${limits.join(': ')})` : this.identity.key_name;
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
