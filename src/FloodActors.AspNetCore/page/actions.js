// Changes that the user makes: their buttons, their confirmation and their result. A change is an async function that
// returns the text of its result, or throws an error that is meant for the user.
let mayChange = false, lastResult = null;

/** The node cannot see a policy or proxy that allows only GET, so a POST that changes nothing finds out. */
async function checkAccess() {
  const response = await fetch("api/page/access", { method: "POST", redirect: "manual" });
  mayChange = !isDenied(response) && response.status !== 405;
  byId("read-only").hidden = mayChange;
  byId("send").hidden = !mayChange;
}

/** A button that a user with read-only access does not see. */
const action = (label, onclick, attributes) => mayChange && button(label, onclick, attributes);

/** An open panel makes the rest of the page inert, so it shows the result itself. */
function showResult() {
  const content = lastResult && [h("p", {}, lastResult), button("Dismiss", () => setResult(null), { class: "small" })];
  render(byId("result"), !byId("details").open && content);
  render(byId("details-result"), byId("details").open && content);
}

function setResult(result) {
  lastResult = result;
  scheduleRender();
}

/** Runs a change. Even one that fails may have had an effect, so every list is requested again. */
async function perform(change) {
  setResult("Working…");
  try {
    setResult(await change());
  } catch (error) { setResult(toned("bad", error.message)); }
  Poller.expireAll();
}

/**
 * Asks before a change, which receives the values of the fields in `content`. The dialog is rendered once, so updates
 * never touch the user's input, and it stays open after an error, so the input can be corrected.
 */
function confirmChange({ title, content, label, isDestructive }, change) {
  const dialog = byId("question");
  render(dialog);
  render(dialog, h("form", { class: "stack" },
    h("h2", { id: "question-title" }, title), h("div", { id: "question-text", class: "stack" }, content),
    h("p", { class: "bad", role: "alert" }),
    h("div", { class: "tools" }, button("Go back", () => dialog.close()),
      h("button", { type: "submit", class: isDestructive ? "primary bad" : "primary" }, label))));
  const form = dialog.firstChild, submit = form.querySelector("[type=submit]");
  const isShown = () => dialog.open && form.isConnected;
  form.onsubmit = event => {
    event.preventDefault();
    if (submit.ariaDisabled) return;
    submit.ariaDisabled = true;
    render(form.querySelector("[role=alert]"));
    perform(async () => {
      try {
        const result = await change(Object.fromEntries(new FormData(form)));
        if (isShown()) dialog.close();
        return result;
      } catch (error) {
        if (!isShown()) throw error;
        render(form.querySelector("[role=alert]"), error.message);
        submit.ariaDisabled = null;
        return null;
      }
    });
  };
  dialog.showModal();
}
