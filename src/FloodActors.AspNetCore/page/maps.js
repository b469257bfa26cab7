// The Maps page: the list of maps, and the values of one. A request makes the node copy its keys, so the lists are
// rarely requested again unless the stream reports a change.
const mapList = new PagedList("api/maps", "maps", 15_000);
const valueList = new PagedList("api/maps/values", "values", 15_000), keySearchPoller = new Poller(15_000);
const undecodableUrl = map => urlOf("maps", { map, undecodable: true });

function receiveValues() {
  for (const poller of [mapList.poller, valueList.poller, keySearchPoller]) poller.hasten();
}

function showMaps() {
  const { map } = route.parameters, find = searchText();
  byId("find-map").placeholder = byId("find-map").ariaLabel = map ? "Find a key or value" : "Find a map or key";
  render(byId("map-list"), map ? mapView(map, find) : [allMapsView(find), find && keySearchView(find)]);
}

function allMapsView(find) {
  const page = mapList.read({}, { find }), rows = mapList.rows.map(({ name, type, keys, undecodable }) => ({
    key: name,
    cells: [
      [
        link(urlOf("maps", { map: name }), h("b", {}, name)), " ",
        undecodable > 0 && link(undecodableUrl(name), badge("bad", count(undecodable, "undecodable value"))),
      ],
      clipped(type) ?? toned("soft", "not open on this node"), number(keys),
    ],
  }));
  if (find && page?.matches === 0) return null;
  return h("div", { key: "maps", class: "card list" }, mapList.view(
    table({ Map: "wrap", "Value type": "optional", Keys: "number" }, rows),
    { empty: "No maps.", total: page?.matches }));
}

function keySearchView(find) {
  const values = keySearchPoller.read(withQuery("api/values", { find }))?.values;
  return h("div", { key: "keys", class: "card list stacked" }, h("h3", {}, "Keys in all maps"), keySearchPoller.notice,
    values?.length > pageSize && note(`The first ${pageSize} matches are shown. Open a map to see all of its keys.`),
    values && h("div", { class: "scroll" }, valueTable(values.slice(0, pageSize)) || placeholder("No key matches.")));
}

function mapView(map, find) {
  const { undecodable } = route.parameters, page = valueList.read({ topic: map }, { find, undecodable });
  const errors = state.undecodable.find(one => one.map === map)?.count;
  const empty = find ? "No key or value matches." : undecodable ? "No undecodable values." : "The map is empty.";
  return [
    link(urlOf("maps"), "← All maps"),
    h("div", { key: "values", class: "card list stacked" },
      h("div", { class: "tools" }, h("h3", {}, map), undecodable ? link(urlOf("maps", { map }), "Show all values")
        : errors && link(undecodableUrl(map), badge("bad", count(errors, "undecodable value")))),
      valueList.view(valueTable(valueList.rows), { empty, total: page?.matches })),
  ];
}

function valueTable(values) {
  const columns = {
    Map: !route.parameters.map && "name whole", Key: "key whole", ...typeColumn(values), Value: "whole",
    Changed: "time age soft", Actions: mayChange && "actions",
  };
  return table(columns, values.map(value => ({
    ...opensDetails({ open: value.key, in: value.topic }, value),
    cells: [
      link(urlOf("maps", { map: value.topic }), value.topic), clipped(value.key), typeCell(value),
      [preview(value), value.error && h("div", { class: "bad" }, clippedError("Cannot be decoded: " + value.error))],
      h("span", { title: dateAndTime(value.time) }, age(value.time) + " ago"), valueButtons(value, "small"),
    ],
  })));
}

const valueUrl = (topic, key) => withQuery("api/maps/values", { topic, key });
const valueDetails = {
  title: "Map value", intervalMs: 3000, missing: "The map no longer has this key.",
  url: ({ open: key, in: topic }) => valueUrl(topic, key),
  pick: response => response.values[0],
  actions: valueButtons,
  view: value => messageView(value, {
    Error: value.error && toned("bad", errorText("Cannot be decoded: " + value.error)),
  }),
};

function valueButtons({ topic, key }, size) {
  return [
    action("Edit", () => perform(() => editValue(topic, key)), { class: size, "aria-label": "Edit " + key }),
    action("Remove", () => removeValue(topic, key), { class: size, "aria-label": "Remove " + key }),
  ];
}

/** The editor starts from a new request, because a listed value can be truncated or outdated. */
async function editValue(topic, key) {
  const [value] = (await callApi(valueUrl(topic, key))).values;
  if (!value) throw new Error(valueDetails.missing);
  const isJson = ["text", "json"].includes(value.kind);
  // A map of another type reads text as JSON, so such text is edited without quotes.
  const type = value.kind === "text"
    && (await callApi(withQuery("api/maps", { find: topic }))).maps.find(map => map.name === topic)?.type;
  const text = type && type !== "String" ? formatPayload(value) : JSON.stringify(value.payload, null, 2);
  const content = [
    h("p", {}, `The change applies to ${topic} on every node.`),
    !isJson && h("p", { class: "warn" }, "The current value is binary. Saving replaces it with JSON."),
    h("label", { class: "field" }, "Value as JSON", h("textarea", {
      name: "json", required: true, spellcheck: "false", autocapitalize: "none",
      properties: { value: isJson ? text : "" },
    })),
  ];
  confirmChange({ title: "Edit " + key, content, label: "Save" }, async ({ json }) => {
    await callApi("api/maps/edit", { topic, key, json: parseTypedJson(json) });
    return `Saved ${key}.`;
  });
}

function removeValue(topic, key) {
  const content = `The key is removed from ${topic} on every node.`;
  confirmChange({ title: `Remove ${key}?`, content, label: "Remove", isDestructive: true }, async () => {
    await callApi("api/maps/edit", { topic, key, removed: true });
    return `Removed ${key}.`;
  });
}
