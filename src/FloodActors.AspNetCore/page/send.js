// The form that publishes a message.
const suggestionPoller = new Poller(10_000), maxSuggestions = 50;

/** The node searches for the typed text, because it can know more topics than one response holds. */
function suggestTopics() {
  const topics = suggestionPoller.read(withQuery("api/topics", { find: byId("to-topic").value.trim() }))?.topics ?? [];
  render(byId("known-topics"), subscribedFirst(topics).filter(isPublishable).slice(0, maxSuggestions)
    .map(({ topic }) => h("option", { key: topic, value: topic })));
}

function readSendForm() {
  const text = byId("text").value;
  const topic = byId("to-topic").value.trim() || undefined, key = byId("to-key").value.trim() || undefined;
  if (key && !topic) throw new Error("Enter a topic: a key requires one.");
  return byId("as-json").checked ? { topic, key, json: parseTypedJson(text) } : { topic, key, text };
}

byId("send").addEventListener("submit", async event => {
  event.preventDefault();
  const answer = (tone, text) => render(byId("answer"), toned(tone, text));
  try {
    const message = readSendForm(), result = await callApi("api/messages", message, "The message was not accepted");
    byId("text").value = "";
    Poller.expireAll();
    if (!result.new) answer("warn", "Duplicate: a message with the same content already exists.");
    else if (message.topic) answer("good", `Sent to ${message.topic}.`);
    else answer("warn", "Sent without a topic. Only subscribers to all messages receive it.");
  } catch (error) { answer("bad", error.message); }
});
byId("to-topic").addEventListener("input", suggestTopics);
byId("text").addEventListener("keydown", event => {
  if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
  event.preventDefault();
  byId("send").requestSubmit();
});
