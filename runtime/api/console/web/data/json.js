// SPDX-License-Identifier: Apache-2.0
// JSON that does not round numbers.

const INDENT_LEVELS_MAX = 20;

export const hasExactJson = 'rawJSON' in JSON;

/** Integers beyond 2^53 become bigints. @param {string} text */
export function parseJson(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  /** @type {(key: string, value: unknown, context: {source: string}) => unknown} */
  const revive = (_key, value, { source }) =>
    (typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value);
  return JSON.parse(text, revive);
}

/** @param {unknown} value */
export function stringifyJson(value) {
  return JSON.stringify(value, (_key, item) => (typeof item === 'bigint' ? JSON.rawJSON(String(item)) : item));
}

/**
 * Changes only white space, so numbers, key order and repeated keys stay as stored. Other text is returned unchanged.
 * @param {string} text
 */
export function indentJson(text) {
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  let depth = 0;
  const newline = (/** @type {number} */ step) => {
    depth += step;
    return `\n${'  '.repeat(Math.min(depth, INDENT_LEVELS_MAX))}`;
  };
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\}|\[\]|[{}[\],:]|\s+/g, (token) => {
    if (token === '{' || token === '[') return token + newline(1);
    if (token === '}' || token === ']') return newline(-1) + token;
    if (token === ',') return token + newline(0);
    return token === ':' ? ': ' : token.trim();
  });
}
