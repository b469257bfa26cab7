// The URL's fragment holds the page and its parameters, as in #/topics?find=orders. The server never sees a fragment,
// so links, Reload and Back work under any path and behind any proxy.
const route = { page: "", parameters: {}, visit: 0 };
const urlOf = (page, parameters = {}) => withQuery("#/" + page, parameters);
const searchText = () => route.parameters.find?.trim();

/** Returns whether a new visit has started. Opening or closing the details keeps the user's place in the list. */
function followUrl() {
  const [, page, query] = /^#?\/?([^?]*)(.*)$/.exec(location.hash), previous = listUrl();
  route.page = Object.hasOwn(pages, page) ? page : "overview";
  route.parameters = Object.fromEntries(new URLSearchParams(query));
  const isNewVisit = listUrl() !== previous;
  if (isNewVisit) {
    route.visit++;
    setResult(null);
  }
  byId("question").close();
  for (const name in pages) byId(name).hidden = name !== route.page;
  for (const input of byId(route.page).querySelectorAll(".tools input"))
    input.value = route.parameters[input.name] ?? "";
  renderAll();
  return isNewVisit;
}

/** Changes the page's parameters without adding an entry to the browser's history. */
function setParameters(parameters) {
  Object.assign(route.parameters, parameters);
  scheduleRender();
  history.replaceState(null, "", urlOf(route.page, route.parameters));
}

addEventListener("hashchange", () => followUrl() && byId(route.page).querySelector("h2").focus());
for (const filter of document.querySelectorAll(".tools [name]"))
  filter.addEventListener("input", () => setParameters({ [filter.name]: filter.value }));
