// The list and map of all nodes. Polled only while the section is open, because nodes report their state on request.
const maxDrawnNodes = 80;
let nodesTimer = 0;

async function pollNodes() {
  clearTimeout(nodesTimer);
  if (!byId("flood").open) return;
  try {
    const answer = await fetch("api/nodes");
    if (answer.ok) showNodes((await answer.json()).nodes);
  } catch { /* The status line already reports an unresponsive node. */ }
  nodesTimer = setTimeout(pollNodes, 3000);
}
byId("flood").addEventListener("toggle", pollNodes);

function showNodes(nodes) {
  nodes.sort((a, b) => a.name < b.name ? -1 : 1);
  byId("flood-count").textContent = "(" + count(nodes.length, "node") + ")";
  showMap(nodes);
  byId("nodes").replaceChildren(...nodes.slice(0, 500).map(n => {
    const tr = make("tr"), name = make("td", visible(n.name), n.self ? "good" : "");
    name.title = n.address;
    tr.append(name, make("td", n.since ? ago(n.since) : "", "number"),
      make("td", number((n.links || []).length), "number"),
      make("td",
        visible([...(n.shares || []), n.about === undefined ? "" : oneLine(n.about)].filter(Boolean).join(", ")),
        "soft"));
    return tr;
  }));
}

/** All nodes on a circle, with a line for each link. */
function showMap(nodes) {
  const some = nodes.slice(0, maxDrawnNodes), positions = new Map(), width = 440, height = 280, radius = 120;
  some.forEach((n, i) => {
    const angle = 2 * Math.PI * i / some.length - Math.PI / 2;
    positions.set(n.address,
      [width / 2 + radius * Math.cos(angle), height / 2 + radius * Math.sin(angle), Math.cos(angle)]);
  });
  const lines = some.flatMap(n => (n.links || [])
    .filter(other => n.address < other && positions.has(other))
    .map(other => {
      const [x1, y1] = positions.get(n.address), [x2, y2] = positions.get(other);
      return makeSvg("line", { x1, y1, x2, y2 });
    }));
  const points = some.flatMap(n => {
    const [x, y, side] = positions.get(n.address), name = visible(n.name);
    const point = makeSvg("circle", { cx: x, cy: y, r: n.self ? 7 : 5, class: n.self ? "self" : "" });
    point.append(makeSvg("title", {}, name));
    return some.length > 24 ? [point] : [point, makeSvg("text",
      { x: x + (side < 0 ? -10 : 10), y, "text-anchor": side < 0 ? "end" : "start" },
      name.length > 14 ? name.slice(0, 13) + "…" : name)];
  });
  byId("map").setAttribute("viewBox", "0 0 " + width + " " + height);
  byId("map").setAttribute("aria-label", "The links between " + count(nodes.length, "node"));
  byId("map").replaceChildren(...lines, ...points);
}
