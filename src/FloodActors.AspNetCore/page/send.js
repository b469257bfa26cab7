// The form for publishing a message, and the button that copies the join command.
byId("append").addEventListener("submit", async e => {
  e.preventDefault();
  const text = byId("text"), topic = byId("to-topic").value.trim(), key = byId("to-key").value.trim(), body = {};
  const showResult = (reason, isGood) => {
    byId("answer").className = isGood ? "soft" : "bad";
    byId("answer").textContent = reason;
  };
  if (byId("as-json").checked) {
    try { body.json = JSON.parse(text.value); }
    catch (error) { showResult("Invalid JSON: " + error.message, false); return; }
  } else body.text = text.value;
  if (topic) body.topic = topic;
  if (key) body.key = key;
  if (key && !topic) { showResult("Enter a topic: a key requires one.", false); return; }
  try {
    const response = await fetch("api/messages", {
      method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body),
    });
    const isJson = (response.headers.get("content-type") || "").startsWith("application/json");
    const data = isJson ? await response.json() : { reason: await plainReason(response) };
    showResult(
      !response.ok ? data.reason : data.new ? "Sent." : "Duplicate: a message with the same content already exists.",
      response.ok);
    if (response.ok) text.value = "";
  } catch (error) { showResult("The node is not responding.", false); }
});
/** Returns the error text of a non-JSON response. For a proxy's HTML error page, reports only the status code. */
async function plainReason(response) {
  const isText = (response.headers.get("content-type") || "").startsWith("text/plain");
  return (isText && await response.text()) || "The message was not accepted (HTTP " + response.status + ").";
}
byId("text").addEventListener("keydown", e => {
  if (e.key !== "Enter" || e.shiftKey || e.isComposing) return;
  e.preventDefault();
  byId("append").requestSubmit();
});
byId("copy").addEventListener("click", async () => {
  // The clipboard API needs a secure context (HTTPS or localhost). Otherwise the command is only selected.
  if (navigator.clipboard) await navigator.clipboard.writeText(byId("join").textContent);
  getSelection().selectAllChildren(byId("join"));
  byId("copy").textContent = navigator.clipboard ? "Copied" : "Selected";
});
