// The Messages page. More messages are buffered than shown, so a search also finds those that have left the list.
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
    .map(event => ({ time: Date.now(), ...event, id: ++feed.lastId, notice: noticeOf(event) }));
  feed.lines = [...lines.reverse(), ...feed.lines].slice(0, maxBufferedMessages);
  feed.passedOver += passedOver;
  feed.sincePause += lines.filter(line => !line.notice).length;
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
  render(byId("pause"), !feed.isPaused ? "Pause"
    : feed.sincePause ? `Resume (${number(feed.sincePause)} new)` : "Resume");
  showFilter(byId("publisher"), "All publishers", feed.listed.map(publisherOf));
  showFilter(byId("topic"), "All topics", feed.listed.map(line => line.topic));
  suggestTopics();
  const columns = {
    Time: "time soft", Publisher: "name publisher optional", Topic: "name", Key: "key optional", Payload: "",
  };
  byId("log").classList.toggle("keyless", !feed.listed.some(line => line.key));
  render(byId("log"), table(columns, feed.listed.filter(matchesFilters).slice(0, shownMessages).map(messageRow))
    || placeholder(feed.listed.length > 0 ? "No recent message matches." : "No messages yet."));
  render(byId("passed-over"), feed.passedOver && `${count(feed.passedOver, "message")} not shown (rate too high)`);
}

function showFilter(select, label, names) {
  const chosen = route.parameters[select.name] ?? "";
  const options = [...new Set([chosen, ...names])].filter(Boolean).slice(0, maxFilterOptions).sort(compareNames);
  render(select, ["", ...options].map(value => h("option", { key: value, value }, value || label)));
  if (select.value !== chosen) select.value = chosen;
}

const noticeRow = ({ id, time, notice }) => ({
  key: id, class: "opens notice", onclick: () => openDetails("Notice", copyable("Text", notice)),
  cells: [clock(time), "", "", "", preview({ payload: notice })],
});

function messageRow(line) {
  if (line.notice) return noticeRow(line);
  const path = line.peer ? `Received from ${line.peer}, ${count(line.hops, "hop")}` : "Published on this node";
  return {
    key: line.id, class: "opens", onclick: () => openMessage("Message", line, { Route: path }),
    cells: [clock(line.time), clipped(publisherOf(line)), clipped(line.topic), clipped(line.key), preview(line)],
  };
}

byId("pause").addEventListener("click", () => {
  byId("pause").ariaPressed = feed.isPaused = !feed.isPaused;
  feed.sincePause = 0;
  scheduleRender();
});
