// The Overview page, and the summary of the node's health that every page shows.
const overviewTopicPoller = new Poller(5000), overviewRows = 5;

/** Returns what needs attention, each with the URL of its place. */
function readProblems() {
  const problem = (url, subject, text, tone = "bad") => ({ url, subject, text, tone });
  const store = state.stats.store && storeHealth(state.stats.store);
  return [
    connectionProblem && problem(urlOf("nodes"), state.name, `The figures are outdated: ${connectionProblem}`),
    store && store.tone !== "good" && problem(urlOf("nodes"), "Store", store.text, store.tone),
    groupPoller.error && problem(urlOf("groups"), "Groups", groupPoller.error, "warn"),
    readPeers().filter(peer => peer.health !== "connected")
      .map(({ peer, health }) => problem(urlOf("nodes"), peer, `The peer is ${health}.`, linkTones[health])),
    readGroups().map(group => group.problems.map(fault => problem(groupUrl(group), group.name, fault))),
    readGroups().filter(group => group.pause).map(group => problem(groupUrl(group), group.name,
      [pauseText(group.pause), " ", unpausedText(group)], unpausedText(group) ? "bad" : "warn")),
    state.scheduleProblem && problem(urlOf("scheduled"), "Scheduled", state.scheduleProblem),
    // The job's group also reports a problem of the schedule.
    readTroubledJobs().filter(job => !readGroups().some(group => group.problems.some(one => one.endsWith(job.problem))))
      .map(job => problem(urlOf("recurring", { find: job.name }), job.name, job.problem)),
    state.undecodable.map(one =>
      problem(undecodableUrl(one.map), one.map, `This node cannot decode ${count(one.count, "value")}.`)),
    readSubscriptions().filter(blockageOf)
      .map(one => problem(urlOf("groups", { find: one.subscriber }), one.subscriber, blockageOf(one))),
    readTroubledQueues().map(queue => problem(queue.url, queue.name, count(queue.size, "dead letter"))),
  ].flat(2).filter(Boolean);
}

function showOverview() {
  const problems = readProblems().map(({ url, subject, text, tone }, index) =>
    h("a", { key: url + subject + tone + index, href: url, class: "problem" },
      h("b", { class: "dot " + tone }, subject), " ", typeof text === "string" ? errorText(text) : text));
  render(byId("problem-count"), problems.length > 0 && count(problems.length, "problem"));
  render(byId("problems"),
    problems.length > 0 ? problems : groupPoller.notice || note("Nothing needs attention.", "dot good"));
  render(byId("rates"), Object.entries(rates).map(rateChart));
  render(byId("busiest"), busiestTopics());

  // A loopback address is unreachable from other machines.
  byId("loopback").hidden = !/(^|@)(127\.|localhost:|\[::1\])/.test(state.address);
  byId("alone").hidden = state.peers.length > 0;
  render(byId("join"), copyable("Command that adds a peer", state.join));

  // A flood without groups has no jobs to show, and shows its nodes in their place.
  const groups = readGroups().sort((a, b) => b.lag - a.lag);
  byId("job-summary").hidden = groups.length === 0;
  byId("no-jobs").hidden = groups.length > 0 || !(groupPoller.data || groupPoller.error);
  if (groups.length > 0) render(byId("job-summary"), jobChart(), groupSummary(groups));
  else showGraph(byId("no-jobs"));
}

function busiestTopics() {
  const view = overviewTopicPoller.read("api/topics");
  const busiest = view?.topics.toSorted((a, b) => b.rate - a.rate || b.messages - a.messages).slice(0, overviewRows);
  const rows = busiest?.map(topic => ({
    key: topic.topic,
    cells: [
      link(urlOf("topics", { find: topic.topic }), topic.topic ?? "(no topic)"), messageCount(topic, view),
      topic.last && perSecond(topic.rate),
    ],
  }));
  return card("Busiest topics", overviewTopicPoller.notice,
    rows && (table({ Topic: "", Messages: "number large", Rate: "number" }, rows) || note("No topics yet.")));
}

function groupSummary(groups) {
  return h("section", { class: "card list", "aria-label": "Groups by lag" },
    h("div", { class: "tools" }, h("h3", {}, "Groups by lag"), link(urlOf("groups"), count(groups.length, "group"))),
    h("div", { class: "scroll" }, groupTable(groups.slice(0, maxShownGroups), true)));
}

/** Shows the header's summary, which is green only if nothing needs attention, and the counts in the navigation. */
function showSummary() {
  const peers = readPeers(), peersThatAre = health => peers.filter(peer => peer.health === health).length;
  const disconnected = peersThatAre("disconnected"), lagging = peersThatAre("lagging");
  const deadLetters = sum(readTroubledQueues(), queue => queue.size);
  const unhealthy = readGroups().filter(group => !group.healthy).length;
  const blocked = readSubscriptions().filter(blockageOf).length;
  const paused = readGroups().filter(group => group.pause).length;
  const undecodable = sum(state.undecodable, one => one.count);
  const counts = { groups: unhealthy + blocked, "dead-letters": deadLetters, maps: undecodable, nodes: disconnected };
  counts.recurring = readTroubledJobs().length;
  for (const [page, n] of Object.entries(counts)) render(byId(page + "-badge"), n > 0 && badge("bad", number(n)));

  const links = peers.length === 0 ? "no peers yet" : count(state.stats.peers, "link")
    + (disconnected ? `, ${disconnected} disconnected` : "") + (lagging ? `, ${lagging} lagging` : "");
  const problems = [
    deadLetters && link(urlOf("dead-letters"), count(deadLetters, "dead letter")),
    unhealthy && link(urlOf("groups"), count(unhealthy, "unhealthy group")),
    blocked && link(urlOf("groups"), count(blocked, "blocked subscription")),
    paused && link(urlOf("groups"), count(paused, "paused group")),
    undecodable && link(urlOf("maps"), count(undecodable, "undecodable value")),
    state.scheduleProblem && link(urlOf("scheduled"), "schedule delayed"),
    counts.recurring && link(urlOf("recurring"), count(counts.recurring, "failing recurring job")),
    state.stats.store?.failure && link(urlOf("nodes"), "store failing"),
  ].filter(Boolean);
  const tones = readProblems().map(problem => problem.tone);
  showStatus(tones.includes("bad") ? "bad" : tones[0] ?? (peers.length > 0 ? "good" : "soft"),
    link(urlOf("nodes"), links), problems.map(problem => [" · ", problem]));
}

function showStatus(tone, ...content) {
  byId("status").className = "dot " + tone;
  render(byId("status"), content);
}
