// The picture of the nodes and their links.
const maxDrawnNodes = 80;

/** Omits the middle of a long name, because the instances of a service differ at the end. */
const shorten = (name, length) => name.length > length ? `${name.slice(0, length - 7)}…${name.slice(-6)}` : name;

/** Returns the reachable nodes and this node's lost peers. A peer has the `health` of its link to this node. */
function graphNodes() {
  const nodes = readNodes().map(node => ({ ...node }));
  if (nodes.length === 0) nodes.push({ name: state.name, address: state.address, self: true });
  for (const { peer, address, health } of readPeers()) {
    // A peer's address can be the short form, HOST:PORT.
    const node = nodes.find(node => node.address === address || node.address.includes(`@${address}/`));
    if (node) Object.assign(node, { name: peer, health });
    else nodes.push({ name: peer, address, health });
  }
  return nodes;
}

/** Draws the nodes on an ellipse, starting with this node. Units are pixels, so text has one size on every screen. */
function showGraph(parent) {
  if (byId("network").parentNode !== parent) parent.prepend(byId("network"));
  const all = graphNodes(), { width, height } = byId("graph").getBoundingClientRect();
  const isNotable = node => node.self || (node.health ?? "connected") !== "connected";
  const nodes = all.filter((node, i) => i < maxDrawnNodes || isNotable(node));
  const isCrowded = nodes.length > width / 36, spread = nodes.length > 1 ? 1 : 0;
  const nameLength = Math.max(10, Math.min(24, Math.floor(width / Math.max(22, 3.4 * nodes.length))));
  const halfWidth = Math.min(width / 2 - 4 * nameLength, width * (nodes.length > 4 ? 0.4 : 0.27));
  nodes.forEach((node, i) => {
    const angle = 2 * Math.PI * i / nodes.length;
    node.x = width / 2 - spread * Math.cos(angle) * halfWidth;
    node.y = height / 2 - spread * Math.sin(angle) * (height / 2 - 56);
  });
  const radius = isCrowded ? 6 : nodes.length > 8 ? 11 : 22;
  const label = ({ name, x, y }) =>
    h("text", { x, y: y + (y < height / 2 - 1 ? -1 : 1) * (radius + 15) }, shorten(name, nameLength));
  const summary = count(all.length, "node") + (nodes.length < all.length ? `, ${nodes.length} drawn` : "");
  render(byId("node-count"), summary);
  render(byId("graph"), h("svg", { role: "img", "aria-label": "The links between " + summary }, graphLinks(nodes),
    nodes.map(node => h("g", { class: node.self ? "self" : linkTones[node.health ?? "connected"] },
      h("title", {}, node.name, node.health && ", " + node.health), h("circle", { cx: node.x, cy: node.y, r: radius }),
      (!isCrowded || isNotable(node)) && label(node)))));
}

function graphLinks([self, ...others]) {
  const line = (from, to, tone) => h("line", { x1: from.x, y1: from.y, x2: to.x, y2: to.y, class: tone });
  return [
    others.map((from, i) =>
      others.slice(i + 1).filter(to => from.links?.includes(to.address)).map(to => line(from, to, "soft"))),
    others.filter(node => node.health).map(peer => line(self, peer, linkTones[peer.health])),
  ];
}
