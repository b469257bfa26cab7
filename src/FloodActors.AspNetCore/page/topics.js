// The topics and their subscribers. Polled only while their tab is open.
const topicsIntervalMs = 1500;
const topicProblems = { "no-subscriber": "no subscriber on this node", "no-messages": "no messages" };
let nextTopicsPoll = 0;

async function pollTopics() {
  const start = performance.now();
  if (byId("topic-view").hidden || start < nextTopicsPoll) return;
  nextTopicsPoll = Infinity;
  let note;
  try {
    const view = await callApi("api/topics?" + new URLSearchParams({ find: byId("find-topic").value.trim() }));
    byId("topic-table").replaceChildren(byId("topic-table").tHead, ...view.topics.map(topicRows));
    const omitted = view.total - view.topics.length;
    note = view.total === 0 ? "No topics. " : omitted ? count(omitted, "further topic") + " not shown. " : "";
    if (view.untracked) note += "Too many topics: " + count(view.untracked, "message") + " not counted.";
  } catch (error) { note = "These figures are outdated. " + visible(error.message); }
  byId("topics-note").textContent = note;
  // A node with very many subscribers answers slowly, and is asked less often.
  nextTopicsPoll = start + Math.max(topicsIntervalMs, 3 * (performance.now() - start));
}

function topicRows(t) {
  const body = make("tbody"), title = make("div", undefined, "line");
  const addWideRow = content => Object.assign(body.insertRow().insertCell(), { colSpan: 4 }).append(content);
  title.append(make("b", t.topic === null ? "(no topic)" : visible(t.topic)));
  if (t.problem) title.append(make("span", topicProblems[t.problem], "badge slow"));
  if (t.last) title.append(make("span",
    count(t.messages, "message") + " · " + perSecond(t.rate) + "/s · last " + ago(t.last) + " ago", "soft"));
  if (t.patterns.length) title.append(make("span", "matches " + visible(t.patterns.join(", ")), "soft"));
  addWideRow(title);
  for (const s of t.subscribers) {
    const name = make("td", undefined, s.handled + s.failed + s.waiting ? "" : "slow");
    // A long name wraps between its parts.
    name.append(...visible(s.name).split(/(?<=[./])/).flatMap(part => [part, make("wbr")]), " ",
      make("small", s.kind + (t.topic === null ? ", all topics" : ""), "soft"));
    body.insertRow().append(name, make("td", number(s.handled), "number"),
      make("td", number(s.failed), s.failed ? "number bad" : "number"), make("td", number(s.waiting), "number"));
  }
  const omitted = t.subscriberCount - t.subscribers.length;
  if (omitted) addWideRow("and " + count(omitted, "further subscriber"));
  return body;
}

function showTab(isTopics) {
  byId("topic-view").hidden = !isTopics;
  byId("show-topics").ariaPressed = isTopics;
  byId("show-messages").ariaPressed = !isTopics;
  pollTopics();
}
byId("show-topics").addEventListener("click", () => showTab(true));
byId("show-messages").addEventListener("click", () => showTab(false));
