// The Groups page: consumer groups, singleton tasks and durable subscriptions.
const groupPoller = new Poller(1500), subscriptionPoller = new Poller(1500);
const maxShownGroups = 200, maxStreamedSubscriptions = 50, stuckAfterMs = 60_000;

/** Returns the groups, those that need an operator first. */
const readGroups = () => (groupPoller.read("api/groups")?.groups ?? [])
  .toSorted((a, b) => a.healthy - b.healthy || !a.pause - !b.pause
    || !a.deadLetters - !b.deadLetters || compareNames(a.name, b.name));

/** Returns the durable subscriptions, without those that only store a group's offset. */
function readSubscriptions() {
  const groups = readGroups();
  if (!groupPoller.data && !groupPoller.error) return [];
  const complete = state.subscribers.length === maxStreamedSubscriptions && subscriptionPoller.read("api/subscribers");
  return (complete || state).subscribers.filter(({ subscriber, topic }) =>
    !groups.some(group => group.topic === topic && [group.name, "$group:" + group.name].includes(subscriber)));
}

const blockageOf = subscription => subscription.trouble
  || (subscription.runningMs > stuckAfterMs && `A handler has run for ${age(Date.now() - subscription.runningMs)}.`);
const groupUrl = group => urlOf("groups", { group: group.name, topic: group.topic });
const stateTones = { active: "good", "no-quorum": "bad", "no-members": "bad", paused: "bad" };
const stateLabels = { paused: "paused by failures" };
const stateBadge = name => badge(stateTones[name] ?? "warn", stateLabels[name] ?? name.replaceAll("-", " "));

function showGroups() {
  const { find = "", group: name, topic = null } = route.parameters;
  byId("find-group").hidden = Boolean(name);
  render(byId("group-list"), groupPoller.notice,
    groupPoller.data && (name ? groupDetails(name, topic) : groupList(find)), !name && subscriptionList(find));
}

function groupList(find) {
  const groups = readGroups().filter(group => anyContains([group.name, group.topic], find));
  return card("Consumer groups and singleton tasks",
    omissionNote(maxShownGroups, groups.length, "group"),
    groupTable(groups.slice(0, maxShownGroups)) || note(find ? "No group matches." : "No groups."));
}

/** The overview's table `isBrief`. */
function groupTable(groups, isBrief = false) {
  const columns = {
    Group: "wrap lead", Topic: !isBrief && "name", State: "state",
    Members: !isBrief && "number spare", "In flight": !isBrief && "number spare", Rate: "number labelled",
    Lag: "number labelled", "Oldest waiting": "number labelled", "Dead letters": "number labelled",
    Actions: !isBrief && mayChange && "actions single",
  };
  return groups.length > 0 && h("div", { key: "groups", class: "groups stacked" }, table(columns, groups.map(group => ({
    key: groupUrl(group),
    cells: [
      [
        link(groupUrl(group), h("b", {}, group.name)), " ", !group.healthy && badge("bad", "unhealthy"),
        group.passedOverByGuess > 0
          && h("small", { class: "warn" }, `${count(group.passedOverByGuess, "message")} passed over on a guess`),
        !isBrief && group.pause && [
          h("small", { class: "soft" }, "Paused " + pausePeriod(group.pause)),
          h("small", { class: "bad" }, unpausedText(group)),
        ],
      ],
      clipped(group.topic) ?? toned("soft", "singleton task"), stateBadge(group.state), number(group.members.length),
      ...group.topic === null ? ["", "", "", "", ""] : [
        number(sum(group.members, member => member.inFlight)), perSecond(group.rate ?? 0), number(group.lag),
        group.oldestWaiting ? age(group.oldestWaiting) : "–", deadLetterLink(groupQueue(group)),
      ],
      pauseButton(group, { size: "small" }),
    ],
  }))));
}

function groupDetails(name, topic) {
  const group = readGroups().find(group => group.name === name && group.topic === topic);
  if (!group) return placeholder(`This node knows no group named ${name}.`);
  const columns = {
    Member: "wrap", State: "state", Partitions: "number", "In flight": "number", Application: "wrap optional",
  };
  const members = group.members.map(({ node, self, state, partitions, inFlight, application }) => ({
    cells: [[node, self && " (this node)"], stateBadge(state), number(partitions), number(inFlight), application],
  }));
  return [
    link(urlOf("groups"), "← All groups"),
    card(name, group.problems.map(problem => note(errorText(problem), "bad")),
      group.quorum && quorumNote(group.quorum), groupTable([group])),
    card("Members", table(columns, members) || note("No member is running.")),
  ];
}

function quorumNote({ majority, voters, missing }) {
  const text = `${majority ? "Quorum" : "No quorum"}: ${voters.length - missing.length} of `
    + count(voters.length, "voter");
  return missing.length ? note(`${text}; missing: ${missing.join(", ")}`, majority ? "warn" : "bad") : note(text);
}

function subscriptionList(find) {
  const columns = {
    Name: "wrap", Topic: "optional", State: "state", Oldest: "number optional", Backlog: "number",
    "Dead letters": "number",
  };
  const found = readSubscriptions().filter(one => anyContains([one.subscriber, one.topic], find))
    .sort((a, b) => !blockageOf(a) - !blockageOf(b) || !a.setAside - !b.setAside
      || compareNames(a.subscriber, b.subscriber));
  const rows = found.slice(0, maxShownGroups).map(one => ({
    key: subscriptionQueue(one).url,
    cells: [
      [h("b", {}, one.subscriber), h("div", { class: "bad" }, errorText(blockageOf(one)))],
      clipped(one.topic ?? "all topics"),
      blockageOf(one) ? badge("bad", "blocked") : stateBadge(one.present ? "active" : "not-running"),
      one.oldest && age(one.oldest), number(one.behind), deadLetterLink(subscriptionQueue(one)),
    ],
  }));
  return rows.length > 0
    && card("Durable subscriptions", omissionNote(rows.length, found.length, "subscription"), table(columns, rows));
}
