// Builds and updates the DOM. Strings always become text nodes, never markup, because
// clients choose their own names.

/** @typedef {Node | string | false | null | undefined} Child */

const SVG_TAGS = new Set(["svg", "rect", "path", "polyline", "polygon"]);

/**
 * Creates an element. Empty children are skipped.
 * @param {string} tag
 * @param {Record<string, string | number>} attributes
 * @param {...Child} children
 * @returns {Element}
 */
export function h(tag, attributes, ...children) {
  const element = SVG_TAGS.has(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  for (const child of children) if (child) element.append(child);
  return element;
}

/** @param {string} id */
export function byId(id) {
  const element = document.getElementById(id);
  if (!element) throw new Error(`element #${id} does not exist`);
  return element;
}

/** @param {string} id an input or select element */
export function valueOf(id) {
  return /** @type {HTMLInputElement} */ (byId(id)).value;
}

/**
 * Replaces the content of an element. Nodes are reused, so that focus and text selection
 * survive a refresh. An element with a data-key attribute keeps its identity when it moves.
 * @param {string | Element} target an element or its ID
 * @param {...Child} children
 */
export function render(target, ...children) {
  const focused = document.activeElement;
  patchChildren(typeof target === "string" ? byId(target) : target, h("div", {}, ...children));
  if (focused instanceof HTMLElement && focused !== document.activeElement) focused.focus({ preventScroll: true });
}

/**
 * @param {Node} node
 * @param {number} index
 */
function identity(node, index) {
  const key = node instanceof Element ? node.getAttribute("data-key") : null;
  return key === null ? `${node.nodeName} ${index}` : `key ${key}`;
}

/**
 * @param {Element} current
 * @param {Element} wanted
 */
function patchChildren(current, wanted) {
  const reusable = new Map(Array.from(current.childNodes, (node, i) => [identity(node, i), node]));
  const children = Array.from(wanted.childNodes);
  children.forEach((child, i) => {
    const id = identity(child, i);
    const node = reusable.get(id) ?? child;
    if (reusable.delete(id)) patch(node, child);
    if (current.childNodes[i] !== node) current.insertBefore(node, current.childNodes[i] ?? null);
  });
  while (current.childNodes.length > children.length) current.lastChild?.remove();
}

/**
 * @param {Node} current
 * @param {Node} wanted
 */
function patch(current, wanted) {
  if (current.isEqualNode(wanted)) return;
  if (!(current instanceof Element && wanted instanceof Element)) {
    current.nodeValue = wanted.nodeValue;
    return;
  }
  for (const name of current.getAttributeNames()) if (!wanted.hasAttribute(name)) current.removeAttribute(name);
  for (const { name, value } of wanted.attributes) if (current.getAttribute(name) !== value) current.setAttribute(name, value);
  patchChildren(current, wanted);
}
