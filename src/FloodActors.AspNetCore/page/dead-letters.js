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

/** The queue that is shown. It has its own poller and result, so a late response never appears under another queue. */
let openQueue = null;

function showDeadLetters() {
  const queues = readQueues();
  // The URL records the default queue, so that the buttons do not switch to another one when this one becomes empty.
  if (!queueOf(route.parameters).name && queues.length > 0) setParameters(queues[0].selector);
  const { group, subscription, topic } = route.parameters, chosen = queueOf({ group, subscription, topic });
  if (chosen.url !== openQueue?.url) openQueue = { ...chosen, poller: new Poller(5000) };
  const size = queues.find(queue => queue.url === chosen.url)?.size;
  if (size !== openQueue.size) openQueue.poller.expire();
  openQueue.size = size;

  render(byId("queues"), queues.map(({ url, name, selector, size }) =>
    h("a", { key: url, href: url, "aria-current": url === chosen.url },
      h("span", {}, name, " ", h("small", { class: "soft" }, selector.topic)), " ", badge("bad", number(size)))));
  render(byId("queue"), chosen.name ? queueView(openQueue) : groupPoller.notice || placeholder("No dead letters."));
}

function queueView(queue) {
  const list = queue.poller.read(withQuery("api/dead-letters", queue.selector));
  const { total, deadLetters } = list ?? { total: 0, deadLetters: [] }, disabled = total === 0;
  const columns = { Message: "", Reason: "", Attempts: "number optional", Age: "time soft", Actions: "actions" };
  return [
    h("div", { class: "tools" }, h("h3", {}, "Dead letters of " + queue.name),
      h("button", { disabled, onclick: () => changeDeadLetters(queue, "retry") }, "Retry all"),
      h("button", { disabled, class: "bad", onclick: () => changeDeadLetters(queue, "discard") }, "Discard all")),
    h("p", { class: "note" },
      toned("soft", total > 0 && count(total, "message")
        + (total > deadLetters.length ? `; the oldest ${deadLetters.length} are shown. ` : ". ")),
      h("span", { role: "status" }, queue.result)),
    h("div", { key: queue.url, class: "scroll" }, queue.poller.notice,
      list && (table(columns, deadLetters.map(dead => deadLetterRow(queue, dead)))
        || placeholder("The queue is empty."))),
  ];
}

function deadLetterRow(queue, dead) {
  const actions = ["Retry", "Discard"].map(label =>
    h("button", { class: "small", onclick: () => changeDeadLetters(queue, label.toLowerCase(), dead.id) }, label));
  return {
    key: dead.id, class: "opens", onclick: event => { if (!event.target.closest(".actions")) openDeadLetter(dead); },
    cells: [preview(dead.message), clipped(dead.reason), number(dead.attempts), age(dead.since), actions],
  };
}

function openDeadLetter({ id, message, reason, exception, attempts, since }) {
  openMessage("Dead letter", message, { Time: dateAndTime(since), Reason: reason, Attempts: number(attempts) },
    copyable("Stack trace", exception?.replaceAll("\r\n", "\n")), copyable("Message id", id));
}

/** Retries or discards one message, or the whole queue if there is no id. */
async function changeDeadLetters(queue, action, id) {
  const subject = id ? "this message" : "every dead letter of " + visible(queue.name);
  if (action === "discard" && !confirm(`Discard ${subject}? A discarded message is never delivered again.`)) return;
  queue.result = "Working…";
  scheduleRender();
  try {
    const result = await callApi("api/dead-letters/" + action, { ...queue.selector, ...id ? { id } : { all: true } });
    queue.result = result.count === 0 ? `The queue no longer has ${id ? "this message" : "any messages"}.`
      : `${action === "retry" ? "Requested a retry of" : "Discarded"} ${count(result.count, "message")}.`;
  } catch (error) { queue.result = toned("bad", error.message); }
  queue.poller.expire();
  groupPoller.expire();
  scheduleRender();
}
