// The message list. More messages are buffered than rendered, so a search also finds messages that scrolled away.
const shownMessages = 200, maxBufferedMessages = 2000;
const stream = {
  buffer: [], passedOver: 0, isPaused: false, isAtEnd: true, missed: 0, needsReset: false, changed: false,
  filtered: false
};
const authors = new Map(), topics = new Map();

function lineOf(data) {
  const notice = text => ({ notice: text, time: Date.now() });
  switch (data.event) {
    case "message": {
      if (data.removed) return { ...data, text: "removed" };
      const author = data.stream ? data.origin + "/" + data.stream : data.origin;
      const route = data.peer === null
        ? "published on this node"
        : "received from " + data.peer + ", " + count(data.hops, "hop");
      const text = typeof data.payload === "string" ? data.payload : JSON.stringify(data.payload);
      return { ...data, author, route, text };
    }
    case "connected": return notice(data.peer + " connected");
    case "disconnected":
      return notice(data.left ? data.reason : data.peer + " disconnected: " + data.reason);
    case "refused": return notice("Link with " + data.peer + " refused: " + data.reason);
    case "unreachable": return notice(data.address + " is unreachable; retrying");
    case "lagged":
      return notice((data.peer || "This dashboard") + " is too slow: " + count(data.skipped, "message") + " skipped");
    case "missed": return notice("This node may have missed " + count(data.count, "message"));
    case "error": return notice(data.message);
    default: return null;
  }
}

function receiveMessages(data) {
  if (stream.needsReset) { stream.buffer = []; stream.needsReset = false; stream.filtered = true; }
  stream.passedOver += data.passedOver;
  for (const event of data.events) {
    const line = lineOf(event);
    if (!line) continue;
    stream.buffer.push(line);
    if (stream.isPaused && !line.notice) stream.missed++;
    if (line.author) addFilterOption(byId("author"), authors, line.author);
    if (line.topic) {
      addFilterOption(byId("topic"), topics, line.topic);
      if (!byId("stream").classList.contains("topics")) byId("stream").classList.add("topics");
    }
  }
  if (stream.buffer.length > maxBufferedMessages) stream.buffer = stream.buffer.slice(-maxBufferedMessages);
  stream.changed = true;
  scheduleRender();
}

/** Adds a name to a filter's sorted options, up to 100 names. */
function addFilterOption(select, known, name) {
  if (known.has(name) || known.size === 100) return;
  known.set(name, true);
  const option = make("option", visible(name));
  option.value = name;
  const after = [...select.options].slice(1).find(other => other.value > name);
  select.insertBefore(option, after || null);
  select.hidden = false;
  if (select.id === "topic") byId("topics").append(option.cloneNode());
}

function matchesFilters(line) {
  const search = byId("search").value.trim().toLowerCase(), author = byId("author").value, topic = byId("topic").value;
  if (line.notice) return !search && !author && !topic;
  return (!author || line.author === author) && (!topic || line.topic === topic)
    && (!search || [line.text, line.author, line.topic, line.key, headersOf(line)]
      .some(part => part && part.toLowerCase().includes(search)));
}

function showMessages() {
  byId("pause").textContent = stream.isPaused
    ? "Resume" + (stream.missed ? " (" + number(stream.missed) + " new)" : "")
    : "Pause";
  if (!stream.filtered && (stream.isPaused || !stream.changed)) return;
  byId("passed-over").textContent = stream.passedOver > 0
    ? count(stream.passedOver, "message") + " not shown (rate too high)"
    : "";
  const list = byId("messages");
  const wanted = stream.buffer.filter(matchesFilters), lines = wanted.slice(-shownMessages);
  // Reuse the elements of rendered lines, to preserve expanded payloads and text selection.
  const shown = new Map([...list.children].map(li => [li.line, li]));
  const items = lines.map(line => shown.get(line) || item(line)), stay = new Set(items);
  for (const li of [...list.children]) if (!stay.has(li)) li.remove();
  items.forEach((li, i) => { if (list.children[i] !== li) list.insertBefore(li, list.children[i] || null); });
  stream.changed = stream.filtered = false;
  byId("empty").hidden = items.length > 0;
  byId("empty").textContent = stream.buffer.length > 0 ? "No matching messages." : "No messages yet.";
  if (stream.isAtEnd) list.scrollTop = list.scrollHeight;
}

function item(line) {
  const li = make("li");
  li.line = line;
  li.append(make("time", clock(line.time)));
  if (line.notice) {
    li.className = "news";
    li.append(" " + visible(line.notice));
    return li;
  }
  const cell = (text, className) => {
    const e = make("span", visible(text || ""), className);
    e.dir = "auto";
    if (text) e.title = text;
    return e;
  };
  const author = cell(line.author || line.origin);
  if (line.route) author.title = line.route;
  li.append(author, cell(line.topic, "for-topics"), cell(line.key, "for-topics"),
    line.removed ? make("span", "removed", "text soft") : payload(line));
  return li;
}

// Follow the newest message unless the user has scrolled up.
byId("messages").addEventListener("scroll", e => {
  const list = e.target;
  if (list.clientHeight === stream.height) stream.isAtEnd = list.scrollHeight - list.scrollTop - list.clientHeight < 30;
});
new ResizeObserver(([{ target }]) => {
  stream.height = target.clientHeight;
  if (stream.isAtEnd) target.scrollTop = target.scrollHeight;
}).observe(byId("messages"));
for (const id of ["search", "author", "topic"])
  byId(id).addEventListener("input", () => { stream.filtered = true; scheduleRender(); });
byId("pause").addEventListener("click", () => {
  stream.isPaused = !stream.isPaused;
  stream.missed = 0;
  byId("pause").setAttribute("aria-pressed", stream.isPaused);
  stream.filtered = !stream.isPaused;
  scheduleRender();
});
