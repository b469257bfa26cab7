// The latest value of each key. The dashboard holds the most recently changed keys; searches run on the node.
const values = { of: new Map(), changed: false, found: null };

function receiveValues(data) {
  if (data.first) values.of.clear();
  for (const value of data.values) {
    const name = JSON.stringify([value.topic, value.key]);
    values.of.delete(name);
    if (!value.removed) values.of.set(name, value);
    if (values.found?.has(name)) values.found.set(name, value);
  }
  while (values.of.size > data.most) values.of.delete(values.of.keys().next().value);
  values.changed = true;
  scheduleRender();
}

function showValues() {
  if (!values.changed) return;
  values.changed = false;
  byId("values").hidden = values.of.size === 0;
  document.querySelector("main").classList.toggle("valued", values.of.size > 0);
  const compare = (a, b) => a < b ? -1 : a > b ? 1 : 0;
  const sorted = [...(values.found || values.of).values()]
    .sort((a, b) => compare(a.topic, b.topic) || compare(a.key, b.key));
  const shown = new Map([...byId("latest").children].map(tr => [tr.value, tr]));
  byId("latest").replaceChildren(...sorted.map(value => {
    if (shown.has(value)) return shown.get(value);
    const tr = make("tr"), cell = make("td");
    cell.append(payload(value));
    const changed = make("td", clock(value.time), "number soft");
    changed.title = "by " + visible(value.origin);
    tr.value = value;
    tr.append(make("td", visible(value.topic || ""), "soft"), make("td", visible(value.key)), cell, changed);
    return tr;
  }));
}

let latestSearchId = 0;
byId("find").addEventListener("input", async () => {
  const searchId = ++latestSearchId, text = byId("find").value.trim();
  const found = text ? (await (await fetch("api/values?find=" + encodeURIComponent(text))).json()).values : null;
  if (searchId !== latestSearchId) return; // superseded by a newer search
  values.found = found && new Map(found.map(value => [JSON.stringify([value.topic, value.key]), value]));
  values.changed = true;
  scheduleRender();
});

function showTotal(keys) {
  const left = values.of.size > 0 && !values.found ? keys - values.of.size : 0;
  byId("more-values").textContent = left > 0 ? "and " + count(left, "key") + " that changed less recently" : "";
}
