// Views describe the page with h(). redraw() changes only the differences, so focus and scroll position survive.
// Strings always become text nodes. Nothing in the console parses HTML.

const SVG = "http://www.w3.org/2000/svg";
const HOOKS = new Set(["key", "created"]);

/** h("a.button", {href}, ...children). `key` identifies a child among its siblings; `created` gets a new element. */
export function h(selector, ...children) {
  const first = children[0];
  const props = first?.constructor === Object ? { ...children.shift() } : {};
  const [tag, ...classes] = selector.split(".");
  if (classes.length) props.class = [...classes, props.class || ""].join(" ").trim();
  return new Description(tag, props, children);
}

class Description {
  constructor(tag, props, children) {
    this.tag = tag;
    this.props = props;
    // An omitted child keeps its position, so that its siblings keep theirs.
    this.children = children.flat(Infinity).map((child) =>
      child instanceof Description ? child : child == null || child === false ? "" : String(child));
  }
}

function setValue(element, value) {
  // A progress bar without the attribute reads as 0, but is drawn as indeterminate.
  if (element.localName === "progress") element.setAttribute("value", value);
  else if (element.value !== value || element.localName === "option") element.value = value ?? "";
}

function setProp(element, name, value) {
  if (HOOKS.has(name)) return;
  if (name.startsWith("on")) element[name] = value ? (event) => { value(event); redraw(); } : null;
  else if (name === "style") Object.assign(element.style, value);
  else if (name === "checked" || name === "indeterminate") element[name] = Boolean(value);
  else if (name === "value") setValue(element, value);
  else if (value == null || (value === false && !name.startsWith("aria-"))) element.removeAttribute(name);
  else element.setAttribute(name, value);
}

function update(element, description, created) {
  const old = element.described ?? {};
  const { props } = description;
  updateChildren(element, description.children, created);
  for (const name in old) if (!(name in props)) setProp(element, name, null);
  for (const name in props) if (props[name] !== old[name]) setProp(element, name, props[name]);
  element.described = props;
}

function create(parent, child, created) {
  if (typeof child === "string") return document.createTextNode(child);
  const drawn = child.tag === "svg" || parent.namespaceURI === SVG;
  const element = drawn ? document.createElementNS(SVG, child.tag) : document.createElement(child.tag);
  if (child.props.created) created.push(() => child.props.created(element));
  return element;
}

function updateChildren(parent, children, created) {
  const old = parent.keyed ?? new Map();
  const now = new Map();
  let place = 0;
  for (const child of children) {
    let key = child.props?.key == null ? `${child.tag} ${place++}` : `${child.tag}=${child.props.key}`;
    if (child === "") continue;
    while (now.has(key)) key += "'";
    const node = old.get(key) ?? create(parent, child, created);
    if (typeof child !== "string") update(node, child, created);
    else if (node.data !== child) node.data = child;
    now.set(key, node);
  }
  for (const [key, node] of old) if (!now.has(key)) node.remove();
  let next = parent.firstChild;
  for (const node of now.values()) {
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
  parent.keyed = now;
}

let root, view, due;

export function mount(element, describe) {
  [root, view] = [element, describe];
  redraw();
}

/** Schedules one redraw for any number of calls. A timer, unlike an animation frame, also runs in a hidden tab. */
export function redraw() {
  if (root) due ??= setTimeout(draw);
}

function draw() {
  due = null;
  const created = [];
  const focused = document.activeElement;
  updateChildren(root, h("div", view()).children, created);
  // An element loses the focus when it is moved, as in a row that is now sorted elsewhere.
  if (document.activeElement === document.body && focused?.isConnected) focused.focus({ preventScroll: true });
  created.forEach((hook) => hook());
}
