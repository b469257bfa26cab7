// The Dead letters page. A queue's `selector`, { group or subscription, topic }, names it in URLs and requests.
const queueOf = (selector, size) =>
  ({ selector, size, name: selector.group ?? selector.subscription, url: urlOf("dead-letters", selector) });
const groupQueue = ({ name, topic, deadLetters }) => queueOf({ group: name, topic }, deadLetters);
const subscriptionQueue = ({ subscriber, topic, setAside }) => queueOf({ subscription: subscriber, topic }, setAside);

/** Returns the queues that are not empty. */
const readQueues = () => [...readGroups().map(groupQueue), ...readSubscriptions().map(subscriptionQueue)]
  .filter(queue => queue.size > 0).sort((a, b) => compareNames(a.name, b.name));

const deadLetterLink = ({ url, size }) => size === 0 ? "0"
  : h("a", { href: url, class: "badge bad", "aria-label": count(size, "dead letter") }, number(size));

const deadLetterList = new PagedList("api/dead-letters", "deadLetters", 5000);
const chosenQueue = ({ group, subscription, topic } = route.parameters) => queueOf({ group, subscription, topic });
const groupOfQueue = queue => readGroups().find(group => groupQueue(group).url === queue.url);

function showDeadLetters() {
  const queues = readQueues();
  // The URL records the default queue, so that the buttons do not switch to another one when this one becomes empty.
  if (!chosenQueue().name && queues.length > 0) setParameters(queues[0].selector);
  const chosen = chosenQueue(), size = queues.find(queue => queue.url === chosen.url)?.size ?? 0;
  if (size !== deadLetterList.page?.total) deadLetterList.poller.hasten();

  render(byId("queues"), queues.map(({ url, name, selector, size }) =>
    h("a", { key: url, href: url, "aria-current": url === chosen.url },
      h("span", {}, name, " ", h("small", { class: "soft" }, selector.topic)), " ", badge("bad", number(size)))));
  render(byId("queue"), chosen.name ? queueView(chosen) : groupPoller.notice || placeholder("No dead letters."));
}

function queueView(queue) {
  const filter = { find: searchText() || undefined, cause: route.parameters.cause || undefined };
  const page = deadLetterList.read(queue.selector, { order: "newest", ...filter });
  const { rows, selection } = deadLetterList, group = groupOfQueue(queue), isFiltered = filter.find || filter.cause;
  const columns = {
    Select: mayChange && "select", ...typeColumn(rows.map(dead => dead.message)), Message: "lead", Reason: "whole",
    Attempts: "number labelled", "Last failure": "time age labelled", Actions: mayChange && "actions",
  };
  const selectAll = deadLetterList.checkbox("Select all on this page", rows.map(dead => dead.id));
  return [
    h("div", { class: "tools" },
      h("h3", {}, "Dead letters of " + queue.name), group && pauseButton(group, { suffix: " group" }),
      h("div", { key: "bulk", id: "bulk-actions", class: "tools" },
        selection.length > 0 ? queueButtons(queue, { ids: selection }, { suffix: ` ${selection.length} selected` })
          : page?.matches > 0 && queueButtons(queue, filter, { suffix: isFiltered ? " all matches" : " all" }))),
    note(pauseText(group?.pause), "warn"), note(unpausedText(group), "bad"),
    page?.unsearched > 0
      && note(`The queue is too large to read at once: ${count(page.unsearched, "message")} not searched.`, "warn"),
    page && causesView(queue, page, filter),
    deadLetterList.view(table(columns, rows.map(dead => deadLetterRow(queue, dead)), { Select: selectAll }), {
      empty: isFiltered ? "No dead letter matches." : "The queue is empty.", total: page?.matches,
      remark: selection.length > 0 && "no updates during a selection",
    }),
  ];
}

function causesView(queue, { causes = [], otherCauses = 0 }, { find, cause: chosen }) {
  return (causes.length > 0 || chosen) && h("section", { key: "causes", id: "causes", "aria-label": "Causes" },
    h("h4", { class: "soft" }, count(causes.length + otherCauses, "cause"),
      otherCauses > 0 && `, of which the ${causes.length} largest are shown`,
      chosen && [" · ", link(urlOf("dead-letters", { ...queue.selector, find }), "Show all causes")]),
    h("ul", {}, causes.map(({ cause, label, count: size }) => h("li", { key: cause },
      button([h("b", {}, number(size)), " ", clipped(withLineBreaks(label))],
        () => setParameters({ cause: cause !== chosen && cause }),
        { key: "filter", class: "cause", "aria-pressed": String(cause === chosen) }),
      queueButtons(queue, { find, cause }, { size: "small", subject: "the cause " + label })))));
}

const errorOf = ({ reason, innerError }) => innerError ? `${reason} ---> ${innerError}` : reason;

function deadLetterRow(queue, dead) {
  const failedAt = dead.lastFailure ?? dead.since;
  return {
    ...opensDetails({ open: dead.id }, dead),
    cells: [
      deadLetterList.checkbox("Select " + payloadText(dead.message).slice(0, 60), [dead.id]), typeCell(dead.message),
      [preview(dead.message), dead.retrying && badge("warn", "retry requested")], clippedError(errorOf(dead)),
      number(dead.attempts), h("span", { title: dateAndTime(failedAt) }, age(failedAt) + " ago"),
      queueButtons(queue, { ids: [dead.id] }, { size: "small" }),
    ],
  };
}

const deadLetterDetails = {
  title: "Dead letter", intervalMs: 2000, missing: "The queue no longer has this message.",
  url: ({ open: id }) => withQuery("api/dead-letters", { ...chosenQueue().selector, id }),
  pick: response => response.deadLetters[0],
  actions: dead => queueButtons(chosenQueue(), { ids: [dead.id] }),
  view: ({ id, traceId, message, reason, innerError, exception, attempts, since, lastFailure = since, retrying }) =>
    messageView({ ...message, traceId, id: null, time: null }, {
      "In queue since": dateAndTime(since), "Last failure": dateAndTime(lastFailure), Reason: errorText(reason),
      "Inner error": errorText(innerError),
      Attempts: [number(attempts), " ", retrying && badge("warn", "retry requested")],
    }, { more: [copyable("Stack trace", exception && withLineBreaks(exception)), copyable("Message id", id)] }),
};

/** The Retry and Discard buttons for a `target`, which has `ids`, or else an optional `find` and `cause`. */
function queueButtons(queue, target, { suffix = "", size, subject } = {}) {
  return ["Retry", "Discard"].map(verb => action(verb + suffix, () => perform(() => requestChange(queue, verb, target)),
    { key: verb, class: size, "aria-label": subject && `${verb} ${subject}` }));
}

/** Asks before anything but the retry of one row. The node counts again, because the list can be outdated. */
async function requestChange(queue, verb, target) {
  const { ids, find, cause } = target, change = () => changeDeadLetters(queue, verb, target);
  if (verb === "Retry" && ids?.length === 1) return change();
  // A search is bounded, so the count must start at the same end of the queue as the change.
  const counts = !ids
    && await callApi(withQuery("api/dead-letters", { ...queue.selector, find, cause, order: "newest", limit: "0" }));
  const size = ids ? ids.length : find || cause ? counts.matches : counts.total;
  if (size === 0) return "The queue no longer has such messages.";
  const content = [
    cause && h("p", {}, "Cause: ", h("b", {}, counts.causes?.find(one => one.cause === cause)?.label ?? cause)),
    find && h("p", {}, "Search: ", h("b", {}, find)),
    h("p", {}, verb === "Discard" ? "A discarded message is never delivered again."
      : `The handler runs again for each message${groupOfQueue(queue)?.pause ? " when the group is resumed" : ""}.`),
  ];
  const title = `${verb} ${count(size, "dead letter")} of ${queue.name}?`;
  confirmChange({ title, content, label: verb, isDestructive: verb === "Discard" }, change);
  return null;
}

async function changeDeadLetters(queue, verb, target) {
  const { ids, find, cause } = target;
  const messages = ids || find || cause ? target : { all: true };
  const result = await callApi("api/dead-letters/" + verb.toLowerCase(), { ...queue.selector, ...messages });
  deadLetterList.select(deadLetterList.selection, false);
  const wait = verb === "Retry" && groupOfQueue(queue)?.pause ? " Retries wait until the pause ends." : "";
  return result.count === 0 ? "The queue no longer has such messages."
    : `${verb === "Retry" ? "Requested a retry of" : "Discarded"} ${count(result.count, "message")}.${wait}`;
}
