// The Maps page. The dashboard holds the most recently changed keys, and the node searches all of them.
const recentValues = new Map(), searchPoller = new Poller(30_000);
const idOfValue = value => JSON.stringify([value.topic, value.key]);
let maxValues = Infinity;

function receiveValues({ values, most }) {
  maxValues = most;
  const changes = new Map(values.map(value => [idOfValue(value), value])), found = searchPoller.data;
  for (const [id, value] of changes) {
    recentValues.delete(id);
    if (!value.removed) recentValues.set(id, value);
  }
  while (recentValues.size > most) recentValues.delete(recentValues.keys().next().value);
  // A search copies all of the node's keys, so its results are updated from the stream and rarely requested again.
  if (found) found.values = found.values.map(value => changes.get(idOfValue(value)) ?? value);
}

function showMaps() {
  const find = route.parameters.find?.trim();
  if (!find) searchPoller.expire();
  const values = find ? searchPoller.read(withQuery("api/values", { find }))?.values : [...recentValues.values()];
  render(byId("map-list"), find && searchPoller.notice, values && [
    find && values.length >= maxValues && note(`The first ${values.length} matches are shown.`),
    // The node's count includes removed keys, so it cannot be shown as the total.
    !find && state.stats.keys > values.length
      && note(`The list has ${count(values.length, "recently changed key")}. The search covers all keys.`),
    valueTable(values) || placeholder(find ? "No map or key matches." : "No map values."),
  ]);
}

function valueTable(values) {
  const sorted = values.toSorted((a, b) => compareNames(a.topic, b.topic) || compareNames(a.key, b.key));
  return table({ Map: "name", Key: "key", Value: "", Changed: "time optional soft" }, sorted.map(value => ({
    key: idOfValue(value), class: "opens", onclick: () => openMessage("Map value", value),
    cells: [clipped(value.topic), clipped(value.key), preview(value), clock(value.time)],
  })));
}
