// Builds and updates elements. Strings always become text nodes, because everything from the API is untrusted.

export const $ = (id) => document.getElementById(id);

// A bidirectional control would reorder the rest of its line.
const text = (value) => new Text(String(value).replace(/\p{Bidi_Control}/gu, "?"));

const nodes = (children) => children.flat(Infinity).filter(Boolean).map((c) => (c instanceof Node ? c : text(c)));

// el("p.muted", ...) makes an element with classes. Falsy children are left out.
export function el(selector, ...children) {
  const [tag, ...classes] = selector.split(".");
  const element = document.createElement(tag);
  element.classList.add(...classes);
  element.append(...nodes(children));
  return element;
}

export function attrs(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return element;
}

// keyed lets render recognize an element after its position has changed.
export const keyed = (key, element) => attrs(element, { "data-key": key });

// pairs makes a description list of the [term, value] pairs that have a value.
export const pairs = (list) => el("dl", list.map(([term, value]) => value && el("div", el("dt", term), el("dd", value))));

const identity = (node) => `${node.nodeName} ${node.dataset?.key ?? ""}`;

// render changes only what differs, so that focus, selected text and expanded details survive an update.
export function render(parent, ...children) {
  const unused = [...parent.childNodes];
  const wanted = nodes(children).map((next) => {
    const i = unused.findIndex((old) => identity(old) === identity(next));
    return i < 0 ? next : update(unused.splice(i, 1)[0], next);
  });
  for (const node of unused) node.remove();
  wanted.forEach((node, i) => {
    if (parent.childNodes[i] !== node) parent.insertBefore(node, parent.childNodes[i] ?? null);
  });
}

function update(old, next) {
  if (old.isEqualNode(next)) return old;
  if (old instanceof Text) {
    old.data = next.data;
    return old;
  }
  for (const name of old.getAttributeNames()) {
    if (name !== "open" && !next.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) old.setAttribute(name, value);
  render(old, ...next.childNodes);
  return old;
}
