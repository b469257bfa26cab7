// A list that the node searches and pages. Every such route takes `limit` and `cursor`, and answers with `next`.
const pageSize = 50;

class PagedList {
  /** The response that is shown. It remains until that for a new search or page arrives, so the list does not blink. */
  page = null;
  poller;
  #path;
  #field;
  #scope;
  #search;
  #shownUrl;
  #url;
  #selected = new Set();
  /** The cursor of each page up to the current one, with the number of rows before that page. */
  #trail = [];

  /** `field` names the array of rows in the route's response. */
  constructor(path, field, intervalMs) {
    this.#path = path;
    this.#field = field;
    this.poller = new Poller(intervalMs);
  }

  get rows() { return this.page?.[this.#field] ?? []; }
  get selection() { return this.rows.map(row => row.id).filter(id => this.#selected.has(id)); }
  get isFirstPage() { return this.#trail.length <= 1; }
  get #isCurrent() { return this.#shownUrl === this.#url; }

  /**
   * Returns the current page, or null before the first response. `scope` names the collection, whose rows must never
   * appear under another one's heading. The rows stand still during a click, while any is selected, and if `isHeld`.
   */
  read(scope, filters, isHeld = false) {
    const scopeId = JSON.stringify([route.visit, scope]), search = withQuery(scopeId, filters);
    if (scopeId !== this.#scope) this.page = this.#shownUrl = null;
    if (search !== this.#search) this.#goTo([{ rowsBefore: 0 }]);
    this.#scope = scopeId;
    this.#search = search;
    this.#url = withQuery(this.#path, { ...scope, ...filters, limit: pageSize, cursor: this.#trail.at(-1).cursor });
    if (this.#isCurrent && (isHeld || this.selection.length > 0 || document.querySelector("tr:active")))
      return this.page;
    this.poller.read(this.#url);
    if (this.poller.dataUrl === this.#url) [this.page, this.#shownUrl] = [this.poller.data, this.#url];
    else if (this.poller.error) this.page = this.#shownUrl = null;
    return this.page;
  }

  select(ids, isSelected) {
    for (const id of ids) this.#selected[isSelected ? "add" : "delete"](id);
    renderAll();
  }

  /** A checkbox that selects the rows with the given ids. */
  checkbox(label, ids) {
    const selected = ids.filter(id => this.#selected.has(id)).length, checked = selected === ids.length;
    return h("label", {}, h("input", {
      type: "checkbox", "aria-label": label, properties: { checked, indeterminate: selected > 0 && !checked },
      onclick: () => this.select(ids, !checked),
    }));
  }

  /** The rows' `content` above the pager. `total` is the number of rows on all pages, if the node knows it. */
  view(content, { empty, total, remark }) {
    const { error } = this.poller, { rowsBefore } = this.#trail.at(-1), last = rowsBefore + this.rows.length;
    if (!this.page) return error ? failureNote(error) : placeholder("Loading…");
    const { next } = this.page, turn = (label, isPossible, trail) =>
      button(label, isPossible && this.#isCurrent && (() => this.#goTo(trail)));
    const range = last > rowsBefore
      && `${number(rowsBefore + 1)}–${number(last)}${total >= last ? " of " + number(total) : ""}`;
    const noRows = next ? "Nothing found so far. Next continues the search."
      : rowsBefore > 0 ? "There are no further rows." : empty;
    return [
      this.poller.notice,
      h("div", { key: this.#shownUrl, class: "scroll", "aria-busy": String(!this.#isCurrent) },
        content || placeholder(noRows)),
      h("div", { key: "pager", class: "tools pager", role: "group", "aria-label": "Paging" },
        h("p", { class: "soft" },
          h("span", { role: "status" }, this.#isCurrent ? range : "Loading…"), range && remark && " · ", remark),
        (next || !this.isFirstPage) && [
          turn("First", !this.isFirstPage, this.#trail.slice(0, 1)),
          turn("Previous", !this.isFirstPage, this.#trail.slice(0, -1)),
          turn("Next", next, [...this.#trail, { cursor: next, rowsBefore: last }]),
        ]),
    ];
  }

  #goTo(trail) {
    this.#trail = trail;
    this.#selected.clear();
    this.poller.expire();
    document.querySelector("main").scrollTop = 0;
    scheduleRender();
  }
}
