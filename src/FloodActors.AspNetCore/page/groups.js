// Consumer groups and singleton tasks. Polled separately from the event stream, because the query can be slow.
const maxShownGroups = 50, groupsIntervalMs = 1500;
let groups = [], nextGroupsPoll = 0;

/** Called for each status event, so nothing is polled while the node is unreachable or the tab is hidden. */
async function pollGroups() {
  if (performance.now() < nextGroupsPoll) return;
  nextGroupsPoll = Infinity;
  let problem = "";
  try {
    groups = (await callApi("api/groups")).groups;
  } catch (error) { problem = "These figures are outdated. " + visible(error.message); }
  nextGroupsPoll = performance.now() + groupsIntervalMs;
  // Groups that need an operator come first.
  const shown = groups.toSorted((a, b) => a.healthy - b.healthy).slice(0, maxShownGroups);
  byId("groups").hidden = groups.length === 0;
  byId("groups-note").textContent = problem
    || (groups.length > shown.length ? count(groups.length - shown.length, "further group") + " not shown." : "");
  replaceKeepingFocus(byId("group-list"), () => shown.map(groupCard));
  for (const g of groups) noteDeadLetterCount({ group: g.name, topic: g.topic }, g.deadLetters);
}

/** True for the durable offset of a group, which the group's card already describes. */
const isGroupOffset = s => groups.some(g => g.topic === s.topic && [g.name, "$group:" + g.name].includes(s.subscriber));

const stateLabel = (tag, name) => make(tag, name.replace("-", " "),
  name === "active" ? "good" : ["no-quorum", "no-members", "paused"].includes(name) ? "bad" : "slow");

function groupCard(g) {
  const card = make("article", undefined, "group"), title = make("div", undefined, "line");
  title.append(make("h3", visible(g.name)),
    make("span", g.topic === null ? "singleton task" : visible(g.topic), "soft"), stateLabel("b", g.state));
  card.append(title);
  if (g.topic !== null) {
    const figures = make("div", undefined, "line figures");
    figures.append(make("span", "Lag " + number(g.lag)),
      make("span", number(g.members.reduce((sum, m) => sum + m.inFlight, 0)) + " in flight"),
      g.deadLetters === 0 ? make("span", "No dead letters", "soft")
        : deadLetterButton(byId("group-list"), { group: g.name, topic: g.topic }, count(g.deadLetters, "dead letter")));
    card.append(figures);
  }
  if (g.quorum) {
    const { majority, voters, missing } = g.quorum;
    card.append(make("p", (majority ? "Quorum: " : "No quorum: ") + (voters.length - missing.length) + " of "
      + count(voters.length, "voter") + (missing.length ? "; missing: " + visible(missing.join(", ")) : ""),
      !majority ? "bad" : missing.length ? "slow" : "soft"));
  }
  card.append(...g.problems.map(problem => make("p", visible(problem), "bad")));
  if (g.members.length > 0) card.append(memberTable(g.members));
  return card;
}

function memberTable(members) {
  const table = make("table"), head = table.createTHead().insertRow(), body = table.createTBody();
  head.append(make("th", "Member"), make("th", "State"), make("th", "Partitions", "number"),
    make("th", "In flight", "number"));
  for (const m of members) {
    body.insertRow().append(make("td", visible(m.node) + (m.self ? " (this node)" : "")), stateLabel("td", m.state),
      make("td", number(m.partitions), "number"), make("td", number(m.inFlight), "number"));
  }
  return table;
}
