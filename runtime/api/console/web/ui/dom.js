// SPDX-License-Identifier: Apache-2.0
// Builds and updates DOM nodes. Strings always become text nodes; the console never parses markup.

/** @typedef {Record<string, string | number | boolean | null | undefined | ((event: any) => unknown)>} Attributes */

/** @param {Child[]} children @returns {Node[]} */
function toNodes(children) {
  return children.flatMap((child) => {
    if (Array.isArray(child)) return toNodes(child);
    if (!child) return [];
    return typeof child === 'string' ? new Text(child) : child;
  });
}

/** @template {Element} E @param {E} element @param {Attributes} attributes @param {Child[]} children */
function populate(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') Object.assign(element, { [name]: value });
    else if (value || value === 0 || value === '') element.setAttribute(name, value === true ? '' : String(value));
  }
  element.append(...toNodes(children));
  return element;
}

/** @template {keyof HTMLElementTagNameMap} K @param {K} tag @param {Attributes} attributes @param {Child[]} children */
export function h(tag, attributes = {}, ...children) {
  return populate(document.createElement(tag), attributes, children);
}

/** @param {string} tag @param {Attributes} attributes @param {Child[]} children */
export function svg(tag, attributes, ...children) {
  return populate(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);
}

/** @param {ChildNode} current @param {Node} wanted */
function patch(current, wanted) {
  if (current.nodeName !== wanted.nodeName) {
    current.replaceWith(wanted);
  } else if (current instanceof Element && wanted instanceof Element) {
    for (const name of current.getAttributeNames()) if (!wanted.hasAttribute(name)) current.removeAttribute(name);
    for (const { name, value } of wanted.attributes) if (current.getAttribute(name) !== value) current.setAttribute(name, value);
    if (current instanceof HTMLElement && wanted instanceof HTMLElement) current.onclick = wanted.onclick;
    render(current, [...wanted.childNodes]);
  } else if (current.nodeValue !== wanted.nodeValue) {
    current.nodeValue = wanted.nodeValue;
  }
}

/**
 * Updates `parent` in place, so that focus, selection and scrolling survive a refresh. The children may be copied instead of inserted:
 * they must have no state and no handler but onclick.
 * @param {Element} parent @param {Child[]} children
 */
export function render(parent, ...children) {
  const current = [...parent.childNodes];
  const wanted = toNodes(children);
  wanted.forEach((node, index) => (index < current.length ? patch(current[index], node) : parent.append(node)));
  current.slice(wanted.length).forEach((node) => node.remove());
}
