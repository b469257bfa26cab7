// A view describes its elements with `h`, and `render` updates the document to match. Strings only ever become text
// nodes or attribute values, so data from peers cannot become markup.
const byId = id => document.getElementById(id);
const svgTags = new Set(["svg", "g", "line", "circle", "path", "text", "title"]);

/**
 * Describes an element. `key` identifies it among its siblings, and `properties` holds state that no attribute sets.
 * Children that are null, false or "" are omitted.
 */
const h = (tag, { key, onclick, properties, ...attributes }, ...children) =>
  ({ tag, key, properties: { onclick, ...properties }, attributes, children });

/** Updates an element's children in place, so that focus, selected text and a click in progress survive. */
function render(parent, ...children) {
  const unused = new Set(parent.childNodes), existing = new Map([...unused].map(node => [node.viewKey, node]));
  const nodes = children.flat(Infinity).filter(Boolean).map((view, index) => {
    const viewKey = `${view.tag} ${view.key ?? "#" + index}`;
    const node = unused.delete(existing.get(viewKey)) ? existing.get(viewKey) : createNode(view.tag);
    if (view.tag) updateElement(node, view);
    else if (node.view !== view) node.data = visible(view);
    return Object.assign(node, { viewKey, view });
  });
  for (const node of unused) node.remove();
  let next = parent.firstChild;
  for (const node of nodes) {
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
}

function createNode(tag) {
  if (!tag) return new Text();
  return svgTags.has(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);
}

function updateElement(element, { attributes, properties, children }) {
  const previous = element.view?.attributes ?? {};
  for (const name in { ...previous, ...attributes }) {
    const value = attributes[name];
    if (value === previous[name]) continue;
    if ((value ?? false) === false) element.removeAttribute(name);
    else element.setAttribute(name, name === "title" ? visible(value) : value);
  }
  Object.assign(element, properties);
  render(element, children);
}

/** A tone is "good", "warn", "bad" or "soft". */
const toned = (tone, ...content) => h("span", { class: tone }, content);
const badge = (tone, text) => h("span", { class: "badge " + tone }, text);
const link = (href, ...content) => h("a", { href }, content);
const note = (text, tone = "soft") => text && h("p", { class: "note " + tone }, text);
const failureNote = text => h("p", { class: "note bad", role: "alert" }, text);
const omissionNote = (shown, total, what) =>
  total > shown && note(`${shown} of ${count(total, what)} are shown. The filter finds the others.`);
const placeholder = text => h("p", { class: "placeholder" }, text);
const card = (title, ...content) =>
  h("section", { key: title, class: "card", "aria-label": title }, h("h3", {}, title), content);

/** A button without a handler is disabled, in a way that keeps the keyboard's focus on it. */
const button = (label, onclick, attributes) =>
  h("button", { key: label, type: "button", onclick, "aria-disabled": !onclick && "true", ...attributes }, label);

/**
 * `columns` maps each heading to the CSS classes of its cells, or to false to omit the column. A row has its `cells`
 * and any attributes. `controls` maps a heading to an element that replaces its text.
 */
function table(columns, rows, controls = {}) {
  const names = Object.keys(columns);
  const cell = (tag, name, content) => columns[name] !== false
    && h(tag, { key: name, scope: tag === "th" && "col", class: columns[name], "data-label": name }, content);
  const headings = names.map(name => cell("th", name, controls[name] ?? name));
  const row = ({ cells, ...attributes }) => h("tr", attributes, cells.map((one, i) => cell("td", names[i], one)));
  return rows.length > 0 && h("table", {}, h("thead", {}, h("tr", {}, headings)), h("tbody", {}, rows.map(row)));
}

/** Text that its table cell may cut off. The tooltip has all of it. */
const clipped = text => text && h("bdi", { title: text }, text);

/** An error, which can have several lines. */
const errorText = text => text && h("span", { class: "error" }, withLineBreaks(text));

/** An error in a list, which shows only its first lines, and omits the empty ones. */
const clippedError = text => text
  && h("bdi", { class: "error", title: withLineBreaks(text) }, withLineBreaks(text).replace(/\n\s*\n/g, "\n"));

/** A labelled text with a button that copies it. */
function copyable(label, text) {
  const copy = async ({ target: button }) => {
    getSelection().selectAllChildren(button.nextSibling);
    // The clipboard API needs HTTPS or localhost. Elsewhere, the older command copies the selection.
    const isCopied = await navigator.clipboard?.writeText(text).then(() => true, () => false)
      || document.execCommand("copy");
    button.dataset.result = isCopied ? "Copied" : "Selected";
    button.onblur = () => delete button.dataset.result;
  };
  return text && h("div", { key: label, class: "copyable" }, h("h4", {}, label),
    h("button", { class: "small", "aria-label": "Copy " + label.toLowerCase(), onclick: copy }, "Copy"),
    h("pre", {}, text));
}

// The up and down arrows move between the rows of a table.
document.addEventListener("keydown", event => {
  const direction = { ArrowDown: "nextSibling", ArrowUp: "previousSibling" }[event.key];
  let row = direction && event.target.closest("tr")?.[direction];
  while (row && !row.querySelector("a, button")) row = row[direction];
  if (!row) return;
  event.preventDefault();
  (event.target.matches("input") && row.querySelector("input") || row.querySelector("a, button")).focus();
});
