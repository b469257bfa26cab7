// A message's one-line preview, and the panel that shows all of it.
const maxPreviewLength = 300;

/** The preview is a button for the keyboard's sake. Its row handles the click. */
function preview(message) {
  const text = message.removed ? toned("soft", "removed") : payloadText(message).slice(0, maxPreviewLength);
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

function openMessage(title, message, moreFacts = {}, ...moreContent) {
  const facts = {
    Topic: message.topic ?? "(no topic)", Publisher: publisherOf(message),
    Time: message.time && dateAndTime(message.time), ...moreFacts,
  };
  openDetails(title,
    h("dl", {}, Object.entries(facts).map(([name, value]) => value && [h("dt", {}, name), h("dd", {}, value)])),
    copyable("Key", message.key),
    message.removed ? note("The key was removed.") : copyable("Payload", formatPayload(message)),
    message.size && note(`The payload is truncated. It has ${count(message.size, "byte")}.`, "warn"),
    copyable("Headers", headerLines(message, ": ").join("\n")), moreContent);
}

function openDetails(title, ...content) {
  render(byId("details-title"), title);
  render(byId("details-body"), content);
  byId("details").showModal();
}

byId("close-details").addEventListener("click", () => byId("details").close());
// The content covers the dialog, so only a press on the backdrop has the dialog as its target.
byId("details").addEventListener("mousedown", ({ target }) => target === byId("details") && target.close());
