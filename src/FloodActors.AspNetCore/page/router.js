// The URL's fragment holds the page and its parameters, as in #/topics?find=orders. The server never sees a fragment,
// so links, Reload and Back work under any path and behind any proxy.
const route = { page: "", parameters: {} };
const urlOf = (page, parameters = {}) => withQuery("#/" + page, parameters);
const searchText = () => route.parameters.find?.trim();

function followUrl() {
  const [, page, query] = /^#?\/?([^?]*)(.*)$/.exec(location.hash);
  route.page = Object.hasOwn(pages, page) ? page : "overview";
  route.parameters = Object.fromEntries(new URLSearchParams(query));
  byId("question").close();
  for (const name in pages) byId(name).hidden = name !== route.page;
  for (const input of byId(route.page).querySelectorAll(".tools input"))
    input.value = route.parameters[input.name] ?? "";
  renderAll();
}

/** Changes the page's parameters without adding an entry to the browser's history. */
function setParameters(parameters) {
  Object.assign(route.parameters, parameters);
  scheduleRender();
  history.replaceState(null, "", urlOf(route.page, route.parameters));
}

addEventListener("hashchange", () => {
  const previous = listUrl();
  followUrl();
  // Opening or closing the details leaves the list, and the user's place in it, as they are.
  if (listUrl() === previous) return;
  setResult(null);
  Poller.expireAll();
  byId(route.page).querySelector("h2").focus();
});
for (const filter of document.querySelectorAll(".tools [name]"))
  filter.addEventListener("input", () => setParameters({ [filter.name]: filter.value }));
