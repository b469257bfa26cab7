// A message's one-line preview, and the panel that shows all of it. The URL's `open` parameter names the message,
// and each page describes its panel with { title, url, pick, view, actions, intervalMs, missing }.
const maxPreviewLength = 300, noDetails = { open: null, in: null, of: null, key: null, position: null };
const listUrl = () => urlOf(route.page, { ...route.parameters, ...noDetails });

/** The open panel's `url`, its `poller`, and the last known state of its `item`. */
let panel = null;

/**
 * Separates the leading `$type` of a JSON payload from the `rest` of its text. A truncated payload is a string that
 * cannot be parsed, so the text is matched.
 */
function splitType(message) {
  const text = payloadText(message);
  const [start, type] = /^\{\s*"\$type":\s*("(?:[^"\\]|\\.)+"|-?\d+)\s*(?:,\s*|(?=\}))/.exec(text) ?? [];
  return type ? { type: type.replace(/^"|"$/g, ""), rest: "{" + text.slice(start.length) } : { rest: text };
}

const typeOf = message => message?.payload && splitType(message).type;
const typeCell = message => clipped(typeOf(message));

/** A list has the column only if one of its messages has a type. */
const typeColumn = (messages, classes = "") => ({ Type: messages.some(typeOf) && "name type " + classes });

/** The preview is a button for the keyboard's sake. Its row handles the click. */
function preview(message) {
  const text = message.removed ? toned("soft", "removed") : splitType(message).rest.slice(0, maxPreviewLength);
  return h("button", { class: "preview", "aria-haspopup": "dialog" },
    message.size && toned("soft", `(${count(message.size, "byte")}) `),
    h("bdi", {}, text || (!message.size && toned("soft", "empty"))));
}

/** Indents JSON. Text is indented only if nothing else changes, because parsing turns 1.0 into 1, for example. */
function formatPayload(message) {
  const text = payloadText(message, 2);
  try {
    const indented = /^\s*[[{]/.test(text) ? JSON.stringify(parseJson(text), null, 2) : text;
    return indented.replace(/\s/g, "") === text.replace(/\s/g, "") ? indented : text;
  } catch {
    return text; // It only starts like JSON, or it is truncated.
  }
}

/** Omits the facts that have no value. */
const factList = facts =>
  h("dl", {}, Object.entries(facts).map(([name, value]) => value && [h("dt", {}, name), h("dd", {}, value)]));

/** `jobs` precedes the payload, which can be long, and `more` ends the view. */
function messageView(message, moreFacts, { jobs, more } = {}) {
  const facts = {
    Topic: message.topic ?? "(no topic)", Publisher: publisherOf(message),
    Time: message.time && dateAndTime(message.time), Id: message.id, ...moreFacts,
  };
  return [
    factList(facts), jobs, copyable("Key", message.key),
    message.removed ? note("The key was removed.") : copyable("Payload", formatPayload(message)),
    message.size && note(`The payload is truncated. It has ${count(message.size, "byte")}.`, "warn"),
    copyable("Headers", headerLines(message, ": ").join("\n")), copyable("Trace id", message.traceId), more,
  ];
}

/** The attributes of a row that opens the panel. The panel shows `item` until the node has sent all of it. */
function opensDetails(parameters, item) {
  const onclick = ({ target, currentTarget: row }) => {
    if (target.closest("a, .actions, .select")) return;
    row.querySelector(".preview").focus(); // The focus returns here when the panel closes.
    history.pushState({ isFromList: true }, "", urlOf(route.page, { ...route.parameters, ...parameters }));
    panel = { url: location.hash, item };
    setResult(null);
    followUrl();
  };
  return { key: JSON.stringify(parameters), class: "opens", onclick };
}

function showDetails(kind) {
  if (!kind || !route.parameters.open) {
    panel = null;
    byId("details").close();
    return;
  }
  if (panel?.url !== location.hash) panel = { url: location.hash };
  const poller = panel.poller ??= new Poller(kind.intervalMs), url = kind.url(route.parameters, panel.item);
  const response = url && poller.read(url), found = response && kind.pick(response, route.parameters);
  const item = panel.item = found || panel.item, isMissing = url ? response && !found : !item;
  render(byId("details-title"), item?.notice ? "Notice" : kind.title);
  render(byId("details-actions"), item && !isMissing && kind.actions?.(item));
  render(byId("details-body"), isMissing && note(kind.missing, "warn"), poller.error && failureNote(poller.error),
    item ? h("div", { key: "item" }, kind.view(item)) : !isMissing && !poller.error && placeholder("Loading…"));
  if (!byId("details").open) byId("details").showModal();
}

/** Closing equals Back, unless the user came by the panel's URL: Back would then leave the dashboard. */
function closeDetails() {
  if (history.state?.isFromList) {
    Object.assign(route.parameters, noDetails);
    history.back();
  } else setParameters(noDetails);
  renderAll();
}

byId("close-details").addEventListener("click", closeDetails);
byId("details").addEventListener("cancel", closeDetails);
// The content covers the dialog, so only a press on the backdrop has the dialog as its target.
byId("details").addEventListener("mousedown", ({ target }) => target === byId("details") && closeDetails());
