// The Nodes page: all nodes of the flood, and this node's links, store and statistics.
const nodePoller = new Poller(3000), maxShownNodes = 500;
const linkTones = { disconnected: "bad", lagging: "warn", connected: "good" };
const statisticLabels = {
  received: "received from peers", published: "published on this node", forwarded: "sent to peers",
  duplicates: "duplicates", internal: "internal records, such as the progress of groups",
  logCount: "messages in memory", logBytes: "bytes in memory", retainedBytes: "bytes retained for lagging peers",
  keys: "keys", keyBytes: "bytes of keys", seen: "deduplication entries", appendsWaiting: "queued appends",
  dropped: "evicted from memory", skipped: "skipped by lagging peers",
  subscriberSkipped: "not shown to slow readers", idsTold: "ids announced (IHAVE)", wants: "messages requested (IWANT)",
  answered: "requests served", heldBack: "held back for causal order", early: "forwarded ahead of causal order",
};

/** Returns the reachable nodes, this node first. */
const readNodes = () => (nodePoller.read("api/nodes")?.nodes ?? [])
  .toSorted((a, b) => !a.self - !b.self || compareNames(a.name, b.name));

/** Returns the peers with their `health`, the worst first. A peer lags if it is more than a second's traffic behind. */
function readPeers() {
  const maxBehind = Math.max(100, currentRate(stats => stats.delivered + stats.appended) || 0);
  const healthOf = peer => !peer.connected ? "disconnected" : peer.behind > maxBehind ? "lagging" : "connected";
  const rank = peer => Object.keys(linkTones).indexOf(peer.health);
  return state.peers.map(peer => ({ ...peer, health: healthOf(peer) }))
    .sort((a, b) => rank(a) - rank(b) || compareNames(a.peer, b.peer));
}

function showNodes() {
  render(byId("node-list"),
    card("Links of this node", peerTable() || note("This node has no peers yet.")),
    card("All nodes", nodePoller.notice, nodeTable()),
    card("Active publishers", publisherTable() || note("None.")));
  render(byId("node-facts"), state.stats.store && storeCard(state.stats.store), statisticsCard(state.stats));
  showGraph(byId("node-column"));
}

function peerTable() {
  const columns = { Peer: "wrap", Link: "state", Opened: "optional soft", Received: "number", Backlog: "number" };
  return table(columns, readPeers().map(({ peer, address, health, since, dialled, received, behind }) => ({
    cells: [
      h("b", { title: address }, peer), badge(linkTones[health], health),
      since && `${age(since)} ago by ${dialled ? "this node" : "the peer"}`, number(received), number(behind),
    ],
  })));
}

function nodeTable() {
  const nodes = readNodes(), rows = nodes.slice(0, maxShownNodes).map(node => ({
    key: node.address,
    cells: [
      [
        h("b", {}, node.name), node.self && " (this node)",
        node.application && h("div", {}, node.application),
        // A long address wraps between its parts.
        h("div", { class: "address soft" }, node.address.split(/(?<=[@/])/).map(part => [part, h("wbr", {})])),
        h("div", { class: "soft" }, JSON.stringify(node.about)),
        node.shares && h("details", { class: "soft" },
          h("summary", {}, count(node.shares.length, "group")), node.shares.toSorted(compareNames).join(", ")),
      ],
      node.since && age(node.since), number(node.links?.length ?? 0),
    ],
  }));
  return [
    nodes.length > rows.length && note(`${rows.length} of ${count(nodes.length, "node")} are shown.`),
    table({ Node: "wrap", Uptime: "number", Links: "number" }, rows),
  ];
}

function storeHealth({ failure, behindMs, unsaved }) {
  if (failure) return { tone: "bad", text: "Store writes are failing: " + failure };
  if (behindMs <= 2000) return { tone: "good", text: "Store writes are up to date" };
  const pending = `${count(unsaved, "message")} pending, the oldest for ${age(Date.now() - behindMs)}`;
  return { tone: "warn", text: "Store writes are lagging: " + pending };
}

function storeCard(store) {
  const { tone, text } = storeHealth(store), since = store.oldest ? ", since " + dateAndTime(store.oldest) : "";
  return card("Store", note(text, tone),
    note(`${count(store.messages, "message")}, ${megabytes(store.bytes)}${since}`));
}

/** Shows only non-zero counters, so that the relevant values stand out. */
function statisticsCard(stats) {
  const values = { ...stats, internal: stats.appended + stats.delivered - stats.published - stats.received };
  const rows = Object.entries(statisticLabels).filter(([name]) => values[name] > 0)
    .map(([name, label]) => ({ cells: [label, number(values[name])] }));
  return card("Node statistics", table({ Counter: "wrap", Value: "number large" }, rows) || note("No traffic yet."));
}
