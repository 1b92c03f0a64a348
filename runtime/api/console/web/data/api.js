// SPDX-License-Identifier: Apache-2.0
// Requests to the daemon. Paths are relative to api/v1/.
import { parseJson, stringifyJson } from './json.js';
import { session } from './session.js';

const READ_TIMEOUT_MS = 15_000;
const WRITE_TIMEOUT_MS = 120_000;

export class ApiError extends Error {
  /** @param {{detail: string, code?: string, hint?: string}} problem */
  constructor({ detail, code = '', hint = '' }) {
    super(detail);
    this.code = code;
    this.hint = hint;
  }
}

/** @param {string} method @param {string} path @param {unknown} [body] */
export async function request(method, path, body, key = session.key) {
  // The browser would resolve such a segment, and so request another route.
  if (/\/\.\.?([/?]|$)/.test(path)) throw new ApiError({ detail: 'A name cannot be "." or ".."' });
  const isRead = method === 'GET';
  const headers = new Headers(isRead ? {} : { 'Content-Type': 'application/json', 'X-Sluice-Request': 'console' });
  if (key) headers.set('Authorization', `Bearer ${key}`);
  const signal = AbortSignal.timeout(isRead ? READ_TIMEOUT_MS : WRITE_TIMEOUT_MS);
  const response = await fetch(`api/v1/${path}`, { method, headers, signal, body: isRead ? null : stringifyJson(body) }).catch(() => {
    const hint = isRead ? 'Check that it is running.' : 'The change may have been applied. Check before you repeat it.';
    throw new ApiError({ detail: 'Cannot reach the daemon', hint });
  });
  if (response.ok) return response;
  if (response.status === 401 && session.identity.role) session.signOut();
  const isProblem = response.headers.get('Content-Type')?.startsWith('application/problem+json');
  throw new ApiError(isProblem ? await response.json() : { detail: `The server responded with status ${response.status}` });
}

/** @param {string} method @returns {(path: string, body?: unknown) => Promise<any>} */
const jsonCall = (method) => async (path, body = {}) => parseJson(await (await request(method, path, body)).text());

export const api = { get: jsonCall('GET'), post: jsonCall('POST'), put: jsonCall('PUT'), delete: jsonCall('DELETE') };

/** @param {string} key */
export const connectorPath = (key) => `connectors/${encodeURIComponent(key)}`;

/** @param {string} name stream/topic */
export const topicPath = (name) => `topics/${name.split('/').map(encodeURIComponent).join('/')}`;

/** Returns null for a standalone node. @returns {Promise<Cluster | null>} */
export async function getCluster() {
  try {
    return await api.get('cluster');
  } catch (error) {
    if (error instanceof ApiError && error.code === 'http.no_such_route') return null;
    throw error;
  }
}
