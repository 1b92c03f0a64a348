// SPDX-License-Identifier: Apache-2.0
// Writes TOML values. Numbers stay text, so that they are never rounded.

/** The line that gives a new job or connector the newest defaults. */
export const EDITION_LINE = 'edition = 4';

/** @param {string} text */
export const tomlString = (text) => JSON.stringify(text.toWellFormed()).replaceAll('\x7f', '\\u007f');

/**
 * Text that is not of the JSON Schema `type` becomes a string, which the daemon resolves as a reference or rejects.
 * @param {string} text @param {string | undefined} type
 */
export function tomlScalar(text, type) {
  const isLiteral = type !== 'string' && /^(true|false|-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?)$/.test(text.trim());
  return isLiteral ? text.trim() : tomlString(text);
}

/** An inline table without the empty values, or '' if all are empty. @param {string[][]} entries names and TOML values */
export function tomlTable(entries) {
  const members = entries.filter(([, value]) => value).map(([name, value]) => `${tomlString(name)} = ${value}`);
  return members.length ? `{ ${members.join(', ')} }` : '';
}
