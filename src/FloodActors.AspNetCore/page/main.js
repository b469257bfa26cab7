// Follows the node's events, and renders the header and the current page.
const pages = {
  overview: showOverview, messages: showMessages, topics: showTopics, groups: showGroups, scheduled: showScheduled,
  "dead-letters": showDeadLetters, recurring: showRecurring, jobs: showJobs, maps: showMaps, nodes: showNodes,
};
const detailsOfPages = {
  messages: messageDetails, scheduled: scheduledDetails, "dead-letters": deadLetterDetails, maps: valueDetails,
  jobs: jobDetails, recurring: jobDetails,
};
const firstRetryMs = 500, maxRetryMs = 5000;

/** The last status that the node answered, or null before the first. */
let state = null;
let connectionProblem = "", isRenderScheduled = false;

/** Renders at most once in each frame. A hidden tab has no frames, so it neither renders nor polls. */
function scheduleRender() {
  if (!isRenderScheduled) requestAnimationFrame(renderAll);
  isRenderScheduled = true;
}

function renderAll() {
  isRenderScheduled = false;
  for (const item of byId("pages").children) item.ariaCurrent = item.hash === urlOf(route.page) ? "page" : null;
  if (connectionProblem) showStatus("bad", connectionProblem);
  else if (state) showSummary();
  if (!state) return;
  byId("connecting").hidden = true;
  // Every page says who works, because the lists of an instance without the lease are empty.
  byId("leases").hidden = state.leases.length === 0;
  render(byId("leases"), visible(state.leases.join(" ")));
  document.title = `${byId(route.page).querySelector("h2").textContent} · ${visible(state.name)} · flood`;
  pages[route.page]();
  showDetails(detailsOfPages[route.page]);
  showResult();
}

/** The history is the first event of a connection. The node then sends its messages and values again. */
function receiveHistory({ counts }) {
  feed.isOutdated = true;
  samples = [];
  counts.forEach(addSample);
}

function receiveStatus(status) {
  render(byId("name"), status.name);
  render(byId("address"), status.address !== status.name && clipped(status.address));
  connectionProblem = status.answers ? "" : "node not responding";
  if (!status.answers) return;
  state = status;
  const publishers = new Map([["others", status.others], ...status.origins.map(one => [one.origin, one.messages])]);
  addSample({ ...status.stats, at: status.milliseconds, publishers });
}

async function followNode() {
  const handlers = { history: receiveHistory, status: receiveStatus, messages: receiveMessages, values: receiveValues };
  for (let retryMs = firstRetryMs; ; retryMs = Math.min(2 * retryMs, maxRetryMs)) {
    connectionProblem = await checkAccess().then(() => readEvents((name, data) => {
      retryMs = firstRetryMs;
      handlers[name]?.(data);
      scheduleRender();
    })).catch(() => "node not responding");
    scheduleRender();
    await new Promise(done => setTimeout(done, retryMs));
  }
}

addEventListener("resize", scheduleRender);
followUrl();
followNode();
