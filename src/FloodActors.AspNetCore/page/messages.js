// The Messages page. It opens on the history, which comes from the node's store or catch-up window. Its live view comes
// from the stream, and also has keyed values and notices.
// The live view buffers more messages than it shows, so a search also finds those that have left the list.
const historyList = new PagedList("api/history", "messages", 3000), topicMapPoller = new Poller(30_000);
const shownMessages = 200, maxBufferedMessages = 2000, maxFilterOptions = 100;

/** `lines` holds messages and notices, newest first. `listed` is the same list, except during a pause. */
const feed = { lines: [], listed: [], lastId: 0, passedOver: 0, isPaused: false, sincePause: 0, isOutdated: false };

function noticeOf(event) {
  switch (event.event) {
    case "connected": return `${event.peer} connected`;
    case "disconnected": return event.left ? event.reason : `${event.peer} disconnected: ${event.reason}`;
    case "refused": return `Link with ${event.peer} refused: ${event.reason}`;
    case "unreachable": return `${event.address} is unreachable; retrying`;
    case "lagged": return `${event.peer || "This dashboard"} is too slow: ${count(event.skipped, "message")} skipped`;
    case "missed": return `This node may have missed ${count(event.count, "message")}`;
    case "error": return event.message;
    default: return null;
  }
}

function receiveMessages({ events, passedOver }) {
  if (feed.isOutdated) Object.assign(feed, { lines: [], passedOver: 0, isOutdated: false });
  const lines = events.filter(event => event.event === "message" || noticeOf(event))
    .map(event => ({ time: Date.now(), ...event, lineId: ++feed.lastId, notice: noticeOf(event) }));
  feed.lines = [...lines.reverse(), ...feed.lines].slice(0, maxBufferedMessages);
  feed.passedOver += passedOver;
  feed.sincePause += lines.filter(line => !line.notice).length;
  if (lines.length > 0 || passedOver > 0) historyList.poller.hasten();
}

function matchesFilters(line) {
  const { find, publisher, topic } = route.parameters;
  if (line.notice) return !find && !publisher && !topic;
  if ((publisher && publisherOf(line) !== publisher) || (topic && line.topic !== topic)) return false;
  return !find
    || anyContains([payloadText(line), publisherOf(line), line.topic, line.key, ...headerLines(line, "=")], find);
}

function showMessages() {
  // The rows also stand still during a click and behind the details, so that the user keeps their place.
  if (!feed.isPaused && !byId("details").open && !byId("log").matches(":active")) feed.listed = feed.lines;
  // Only the live view can filter by publisher.
  const { view: chosen, publisher } = route.parameters;
  const view = state.searchRefusal ? "live" : chosen || (publisher ? "live" : "history");
  const isLive = view === "live";
  byId("view").hidden = Boolean(state.searchRefusal);
  if (byId("view").value !== view) byId("view").value = view;
  render(byId("pause"), !feed.isPaused ? "Pause"
    : isLive && feed.sincePause ? `Resume (${number(feed.sincePause)} new)` : "Resume");
  suggestTopics();
  const knownTopics = suggestionPoller.data?.topics.filter(isPublishable) ?? [];
  byId("publisher").hidden = !isLive;
  showFilter(byId("publisher"), "All publishers", feed.listed.map(publisherOf));
  showFilter(byId("topic"), "All topics", [...feed.listed, ...knownTopics].map(one => one.topic));
  render(byId("log"), isLive ? liveView() : historyView());
  render(byId("passed-over"),
    isLive && feed.passedOver && `${count(feed.passedOver, "message")} not shown (rate too high)`);
}

function liveView() {
  const { find, topic, view } = route.parameters;
  return [
    (find || topic || view === "history") && note(["The live view has only the last messages. ",
      state.searchRefusal || link(urlOf("messages", { view: "history", topic, find }), "Search the history")]),
    h("div", { key: "live", class: "scroll" }, messageTable(feed.listed.filter(matchesFilters).slice(0, shownMessages))
      || placeholder(feed.listed.length > 0 ? "No recent message matches." : "No messages yet.")),
  ];
}

function historyView() {
  const { topic } = route.parameters, find = searchText();
  // Only the newest messages are kept up to date, because each search reads much of the store.
  const isHeld = Boolean(find) || feed.isPaused || byId("details").open || !historyList.isFirstPage;
  const page = historyList.read({ topic }, { find }, isHeld);
  const isMap = topic && page?.messages.length === 0
    && topicMapPoller.read(withQuery("api/maps", { find: topic }))?.maps.some(map => map.name === topic);
  return [
    isMap && note(["This topic is a map. ", link(urlOf("maps", { map: topic }), "Show its values")]),
    isMessageId(find) && note(link(urlOf("jobs", { find }), "Look this id up as a job, however old it is")),
    historyList.view(messageTable(historyList.rows),
      { empty: find ? "No message matches." : "This node retains no such messages.", remark: page && extentOf(page) }),
  ];
}

/** Says how far the node has looked, because the work of one request is limited. */
function extentOf({ source, scannedTo, next }) {
  const place = source === "store" ? "store" : "catch-up window";
  return next ? `Searched the ${place}${scannedTo ? " back to " + moment(scannedTo) : " in part"}.`
    : `Searched the whole ${place}.`;
}

function messageTable(lines) {
  const hasDates = lines.length > 0 && moment(lines.at(-1).time) !== clock(lines.at(-1).time);
  const columns = {
    Time: hasDates ? "date wrap soft" : "time soft", Publisher: "name publisher optional", Topic: "name",
    Key: lines.some(line => line.key) && "key optional", ...typeColumn(lines, "optional"), Payload: "",
  };
  return table(columns, lines.map(line => messageRow(line, hasDates ? dateAndTime(line.time) : clock(line.time))));
}

function showFilter(select, label, names) {
  const chosen = route.parameters[select.name] ?? "";
  const options = [...new Set([chosen, ...names])].filter(Boolean).slice(0, maxFilterOptions).sort(compareNames);
  render(select, ["", ...options].map(value => h("option", { key: value, value }, value || label)));
  if (select.value !== chosen) select.value = chosen;
}

function messageRow(line, time) {
  const { id, lineId, notice, topic, key, position } = line;
  return notice ? {
    ...opensDetails({ open: "notice" }, line), key: lineId, class: "opens notice",
    cells: [time, "", "", "", "", preview({ payload: notice })],
  } : {
    ...opensDetails({ open: id, in: topic, key, position }, line),
    cells: [time, clipped(publisherOf(line)), clipped(topic), clipped(key), typeCell(line), preview(line)],
  };
}

/** A message never changes, so it is requested only if its row is missing or truncated. No node retains a notice. */
const messageDetails = {
  title: "Message", intervalMs: Infinity,
  missing: "This node did not find the message. It was deleted or replaced, or only a search reaches it.",
  url: ({ open: id, in: topic, key, position }, known) => id !== "notice" && (!known || known.size)
    && (key ? valueUrl(topic, key) : withQuery("api/history", { id, topic, position })),
  pick: (response, { open: id }) => (response.messages ?? response.values).find(message => message.id === id),
  view: line => line.notice ? copyable("Text", line.notice) : messageView(line, {
    Route: line.peer ? `Received from ${line.peer}, ${count(line.hops, "hop")}`
      : line.hops > 0 ? count(line.hops, "hop") : "Published on this node",
  }, { jobs: messageJobsView(line) }),
};

byId("pause").addEventListener("click", () => {
  byId("pause").ariaPressed = feed.isPaused = !feed.isPaused;
  feed.sincePause = 0;
  scheduleRender();
});
