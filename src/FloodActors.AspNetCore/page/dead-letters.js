// The dialog that lists, retries and discards dead letters. A queue is { group or subscription, topic }.
let openQueue = null, openTotal = 0, listRequest = 0;
const expandedDeadLetters = new Set(); // ids, so that a reload of the list closes no details

/** Returns the button that opens a queue. An existing button is reused, so that an update does not cancel a click. */
function deadLetterButton(parent, queue, text) {
  const key = JSON.stringify(queue);
  const button = [...parent.querySelectorAll("button")].find(b => b.dataset.queue === key)
    || make("button", "", "small bad");
  button.dataset.queue = key;
  button.textContent = text;
  button.title = "Show the dead letters of " + visible(queue.group ?? queue.subscription);
  button.onclick = () => openDeadLetters(queue);
  return button;
}

/** Replaces an element's children, and restores the focus of a reused button. */
function replaceKeepingFocus(parent, build) {
  const focused = document.activeElement;
  parent.replaceChildren(...build());
  if (parent.contains(focused)) focused.focus({ preventScroll: true });
}

/** Returns the JSON response of an API route, or throws an error whose message is meant for the operator. */
async function callApi(route, options) {
  const response = await fetch(route, { redirect: "manual", ...options })
    .catch(() => { throw new Error("The node is not responding."); });
  const isJson = (response.headers.get("content-type") || "").startsWith("application/json");
  const data = isJson ? await response.json() : {};
  if (response.ok && isJson) return data;
  const isDenied = response.type === "opaqueredirect" || response.status === 401 || response.status === 403;
  throw new Error(data.reason
    || (isDenied ? "Access denied: reload to sign in." : "The request failed (HTTP " + response.status + ")."));
}

function showDeadLetterResult(text, className) {
  byId("dead-result").textContent = text;
  byId("dead-result").className = className;
}

function openDeadLetters(queue) {
  openQueue = queue;
  expandedDeadLetters.clear();
  byId("h-dead").textContent = "Dead letters of " + visible(queue.group ?? queue.subscription);
  byId("dead-list").replaceChildren();
  byId("dead-total").textContent = "Loading…";
  byId("retry-all").disabled = byId("discard-all").disabled = true;
  showDeadLetterResult("", "soft");
  byId("dead").showModal();
  listDeadLetters();
}

async function listDeadLetters() {
  const request = ++listRequest;
  try {
    const query = new URLSearchParams(Object.entries(openQueue).filter(([, value]) => value !== null));
    const { total, deadLetters } = await callApi("api/dead-letters?" + query);
    if (request !== listRequest) return;
    openTotal = total;
    byId("dead-total").textContent = total === 0 ? "The queue is empty."
      : count(total, "message")
        + (total > deadLetters.length ? "; the oldest " + deadLetters.length + " are shown." : ".");
    byId("retry-all").disabled = byId("discard-all").disabled = total === 0;
    byId("dead-list").replaceChildren(...deadLetters.map(deadLetterRow));
  } catch (error) {
    if (request === listRequest) byId("dead-total").textContent = visible(error.message);
  }
}

function deadLetterRow({ id, message, reason, exception, attempts, since }) {
  const tr = make("tr"), body = make("td"), actions = make("td", undefined, "number");
  body.append(payload({ ...message, headers: null }));
  for (const name of ["Retry", "Discard"]) {
    const button = make("button", name, "small");
    button.onclick = () => changeDeadLetters(name.toLowerCase(), id);
    actions.append(button);
  }
  tr.append(body, make("td", visible(reason)), make("td", number(attempts), "number attempts"),
    make("td", ago(since), "number age"), actions);
  tr.insertCell().append(deadLetterDetails(id, message, exception));
  return tr;
}

function deadLetterDetails(id, { origin, headers }, exception) {
  const details = make("details"), text = make("pre");
  const parts = [
    "Message " + id + " from " + origin,
    Object.entries(headers || {}).map(header => header.join(": ")).join("\n") || "No headers.",
    exception?.replaceAll("\r\n", "\n") || "No stack trace.",
  ];
  details.append(make("summary", "Headers and stack trace"), text);
  details.ontoggle = () => {
    text.textContent = visible(parts.join("\n\n"));
    if (details.open) expandedDeadLetters.add(id);
    else expandedDeadLetters.delete(id);
  };
  details.open = expandedDeadLetters.has(id);
  return details;
}

async function changeDeadLetters(action, id) {
  if (action === "discard" && !confirm("Discard " + (id ? "this message" : "every message in this queue")
    + "? A discarded message is never delivered again.")) return;
  try {
    const result = await callApi("api/dead-letters/" + action, {
      method: "POST", headers: { "Content-Type": "application/json" },
      body: JSON.stringify({ ...openQueue, ...(id ? { id } : { all: true }) }),
    });
    showDeadLetterResult(result.count === 0 ? "The queue no longer has " + (id ? "this message." : "any messages.")
      : (action === "retry" ? "Requested a retry of " : "Discarded ") + count(result.count, "message") + ".", "soft");
  } catch (error) { showDeadLetterResult(visible(error.message), "bad"); }
  listDeadLetters();
}

/** Reloads the open dialog when its queue's size has changed, for example after a successful retry. */
function noteDeadLetterCount(queue, total) {
  if (byId("dead").open && total !== openTotal && JSON.stringify(queue) === JSON.stringify(openQueue))
    listDeadLetters();
}

byId("retry-all").addEventListener("click", () => changeDeadLetters("retry"));
byId("discard-all").addEventListener("click", () => changeDeadLetters("discard"));
byId("close-dead").addEventListener("click", () => byId("dead").close());
