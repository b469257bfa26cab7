// The latest state that is not rendered yet. Updates are batched, so layout runs once per animation frame.
let state = null, isRenderScheduled = false;
function scheduleRender() {
  if (isRenderScheduled) return;
  isRenderScheduled = true;
  requestAnimationFrame(() => {
    isRenderScheduled = false;
    if (state) { showState(state); state = null; }
    showMessages();
    showValues();
  });
}
function showStatus(text, className) {
  const s = byId("status");
  if (s.textContent !== text) s.textContent = text;
  s.className = className;
}
function showState(data) {
  byId("name").textContent = visible(data.name);
  // A long address may wrap between its parts, but not within them.
  const address = data.address === data.name ? "" : data.address;
  if (byId("address").textContent !== address)
    byId("address").replaceChildren(...address.split(/(?<=[@/])/).flatMap(part => [part, make("wbr")]));
  document.title = visible(data.name) + " · flood";
  if (!data.answers) { showStatus("node not responding", "bad"); return; }
  showRates();
  const last = samples.at(-1), first = samples.at(-2) || last;
  data.flow = (last.stats.delivered + last.stats.appended - first.stats.delivered - first.stats.appended)
    * 1000 / Math.max(1, last.at - first.at);
  showPeers(data);
  showAuthors(data);
  showTotal(data.stats.keys);
  pollGroups();
  pollTopics();
  showSubscribers(data.subscribers || []);
  showStore(data.stats.store);
  showStats(data.stats);
  showSummary(data);
}

// The event stream is read with fetch. EventSource hides an error response, and never reconnects after one, such as
// the 502 of a proxy while the application restarts.
const events = new EventTarget(), firstRetryMs = 500, maxRetryMs = 5000;
let retryMs = firstRetryMs;

/** Dispatches the events of one connection until it ends, and returns the status to show. */
async function readEvents() {
  const response = await fetch("api/page", { headers: { Accept: "text/event-stream" }, redirect: "manual" });
  const type = response.headers.get("content-type") || "";
  if (response.type === "opaqueredirect" || response.status === 401 || response.status === 403)
    return "access denied: reload to sign in";
  if (!response.ok || !type.startsWith("text/event-stream")) {
    const reason = type.startsWith("application/json") && (await response.json()).reason;
    return reason || "node not responding (HTTP " + response.status + ")";
  }
  stream.needsReset = stream.changed = true; stream.passedOver = 0; samples = []; previousAuthorCounts = null;
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = "", read; !(read = await reader.read()).done;) {
    const blocks = (rest + read.value).split("\n\n");
    rest = blocks.pop();
    for (const block of blocks) {
      const [, name, data] = /^event: (\w+)\ndata: (.*)$/s.exec(block) || [];
      if (name) events.dispatchEvent(new MessageEvent(name, { data }));
      retryMs = firstRetryMs;
    }
  }
  return "node not responding";
}

async function follow() {
  for (;;) {
    const problem = await readEvents().catch(() => "node not responding");
    state = null; // A pending render would overwrite the problem with an outdated status.
    showStatus(problem, "bad");
    await new Promise(done => setTimeout(done, retryMs));
    retryMs = Math.min(2 * retryMs, maxRetryMs);
  }
}

events.addEventListener("history", e => {
  for (const { at, ...stats } of JSON.parse(e.data).counts) addSample(at, stats);
});
events.addEventListener("status", e => {
  state = JSON.parse(e.data);
  if (state.answers) addSample(state.milliseconds, state.stats);
  scheduleRender();
});
events.addEventListener("messages", e => receiveMessages(JSON.parse(e.data)));
events.addEventListener("values", e => receiveValues(JSON.parse(e.data)));
follow();
