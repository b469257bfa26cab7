// This node's peers, publishers and statistics. Disconnected and lagging peers are listed first.
const maxDrawnPeers = 24, maxShownOrigins = 12;
const order = { away: 0, slow: 1, "": 2 };

function showPeers(data) {
  for (const p of data.peers) p.health = !p.connected ? "away" : p.behind > Math.max(100, data.flow) ? "slow" : "";
  const peers = [...data.peers].sort((a, b) => order[a.health] - order[b.health] || (a.peer < b.peer ? -1 : 1));
  const isAlone = peers.length === 0;
  byId("lonely").hidden = !isAlone;
  byId("join").textContent = data.join || "";
  // A loopback address is unreachable from other machines.
  const isLoopback = /(^|@)(127\.|localhost:|\[::1\])/.test(data.address);
  byId("where").hidden = isLoopback;
  byId("loopback").hidden = !isLoopback;
  byId("others").querySelector(".scroll").hidden = isAlone;
  showGraph(peers, data.name);
  byId("peers").replaceChildren(...peers.map(p => {
    const tr = make("tr"), since = p.since ? "since " + new Date(p.since).toLocaleString() : "";
    const link = make("td", p.health === "away" ? "disconnected" : p.health === "slow" ? "lagging" : "connected",
      p.health === "away" ? "bad" : p.health);
    link.title = (p.dialled ? "This node opened the link" : "The peer opened the link") + (since ? ", " + since : "");
    const name = make("td", visible(p.peer));
    name.title = p.address;
    tr.append(name, link, make("td", number(p.received), "number"), make("td", number(p.behind), "number " + p.health));
    return tr;
  }));
}

/** Draws this node in the center and its peers in a column on each side, so that no line crosses a name. */
function showGraph(peers, name) {
  const graph = byId("graph"), some = peers.slice(0, maxDrawnPeers), left = peers.length - some.length;
  graph.toggleAttribute("hidden", peers.length === 0);
  if (peers.length === 0) return;
  const width = Math.max(240, Math.min(640, graph.parentElement.clientWidth - 32));
  const rows = Math.ceil(some.length / 2), row = 22, height = Math.max(2, rows) * row + (left > 0 ? row : 0);
  graph.setAttribute("viewBox", "0 0 " + width + " " + height);
  const letters = Math.max(6, Math.floor((width / 2 - 70) / 7));
  const short = text => text.length > letters ? text.slice(0, letters - 1) + "…" : text;
  const middle = rows * row / 2 + (rows === 1 ? row / 2 : 0);
  const parts = some.map((p, i) => {
    const isLeft = i % 2 === 0, inColumn = Math.floor(i / 2);
    const many = isLeft ? rows : Math.floor(some.length / 2);
    const x = width / 2 + (isLeft ? -60 : 60), y = middle + (inColumn - (many - 1) / 2) * row;
    const g = makeSvg("g", { class: p.health });
    g.append(
      makeSvg("title", {}, visible(p.peer)
        + (p.health === "away" ? ", disconnected" : p.health === "slow" ? ", " + number(p.behind) + " behind" : "")),
      makeSvg("line", { x1: width / 2, y1: middle, x2: x, y2: y }), makeSvg("circle", { cx: x, cy: y, r: 5 }),
      makeSvg("text", { x: x + (isLeft ? -12 : 12), y, "text-anchor": isLeft ? "end" : "start" },
        short(visible(p.peer))));
    return g;
  });
  if (left > 0)
    parts.push(makeSvg("text", { x: width / 2, y: height - row / 2, "text-anchor": "middle" },
      "and " + count(left, "more peer")));
  graph.replaceChildren(...parts, makeSvg("circle", { cx: width / 2, cy: middle, r: 8, class: "self" }));
  graph.setAttribute("aria-label", visible(name) + " and " + count(peers.length, "peer"));
}

/** The previous per-publisher counts, from which message rates are computed. */
let previousAuthorCounts = null;
function showAuthors(data) {
  const now = { at: data.milliseconds, of: new Map(data.origins.map(o => [o.origin, o.messages])) };
  if (data.others > 0) now.of.set("others", data.others);
  const before = previousAuthorCounts && previousAuthorCounts.at < now.at ? previousAuthorCounts : null;
  if (!before || now.at - before.at > 900) previousAuthorCounts = now;
  if (!before) return;
  const writing = [...now.of]
    .map(([origin, messages]) =>
      [origin, Math.max(0, messages - (before.of.get(origin) || 0)) * 1000 / (now.at - before.at)])
    .filter(([, rate]) => rate > 0).sort((a, b) => b[1] - a[1]).slice(0, maxShownOrigins);
  const top = Math.max(1, ...writing.map(([, rate]) => rate));
  byId("authors").replaceChildren(...writing.map(([origin, rate]) => {
    const li = make("li"), bar = make("i");
    bar.style.width = (100 * rate / top).toFixed(1) + "%";
    li.append(bar, make("span", visible(origin)), make("b", perSecond(rate) + "/s"));
    return li;
  }));
  byId("silence").hidden = writing.length > 0;
}

const statLabels = {
  received: "received from peers", published: "published on this node", forwarded: "sent to peers",
  duplicates: "duplicates", internal: "internal records, such as the progress of groups",
  logCount: "messages in memory", logBytes: "bytes in memory", retainedBytes: "bytes retained for lagging peers",
  keys: "keys", keyBytes: "bytes of keys", seen: "deduplication entries", appendsWaiting: "queued appends",
  dropped: "evicted from memory", skipped: "skipped by lagging peers",
  subscriberSkipped: "not shown to slow readers", idsTold: "ids announced (IHAVE)", wants: "messages requested (IWANT)",
  answered: "requests served", heldBack: "held back for causal order", early: "forwarded ahead of causal order",
};
/** Shows only non-zero counters, so that the relevant values stand out. */
function showStats(stats) {
  stats.internal = stats.appended + stats.delivered - stats.published - stats.received;
  byId("stats").replaceChildren(...Object.keys(statLabels).filter(key => stats[key] > 0).map(key => {
    const tr = make("tr");
    tr.append(make("td", statLabels[key], "soft"), make("td", number(stats[key]), "number"));
    return tr;
  }));
}
