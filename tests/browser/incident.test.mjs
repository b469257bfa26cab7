// Operates a failing service through the dashboard (see application/Incident.cs). Run with tests/browser/run. With an
// argument, it also saves screenshots: node incident.test.mjs FILE_PREFIX
import { strict as assert } from "node:assert";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { answer, assertFits, desktop, phone, press, saveScreenshots, visit, watchForProblems } from "./dashboard.mjs";
import { browse, kill, post, service, withNodes } from "./nodes.mjs";

const traceId = "4bf92f3577b34da6a3ce929d0e0e4736";
let page, url;
const row = name => page.getByRole("row", { name }), region = name => page.getByRole("region", { name, exact: true });
const details = () => page.getByRole("dialog"), question = () => page.getByRole("alertdialog");
const see = text => page.getByText(text).locator("visible=true").first().waitFor();
const follow = (parent, name) => parent.getByRole("link", { name }).click();
const search = text => page.getByRole("searchbox").fill(text);
const previews = () => page.locator(".preview:visible").allInnerTexts();
const facts = async () => (await fetch(new URL("/facts", url))).json();
const publishOrder = (Id, Customer) => post(url, { topic: "orders", json: { Id, Customer } });

async function untilService(test) {
  while (!test(await facts())) await delay(50);
}

/** Checks the layout on a phone and on a desktop. */
async function inspect(name) {
  for (const viewport of [phone, desktop]) {
    await page.setViewportSize(viewport);
    if (process.argv[2]) await saveScreenshots(page, process.argv[2], name);
    await assertFits(page);
  }
}

/** Changes a route's responses during `steps`, for a state that one small node cannot reach. */
async function withResponses(pattern, change, steps) {
  await page.route(pattern, async route => {
    const json = await (await route.fetch()).json();
    change(json, new URL(route.request().url()).searchParams);
    await route.fulfill({ json });
  });
  await steps();
  await page.unrouteAll({ behavior: "wait" });
}

async function topicShowsItsHistory() {
  await visit(page, "Topics");
  await follow(page, "orders");
  await see(/1–50 · Searched the store back to \d/);
  assert.match((await previews())[0], /"Id":4999,/);
  assert.equal(await page.getByRole("columnheader", { name: "Key" }).count(), 0);
  await inspect("history");

  // The pager keeps the keyboard's focus, and a search starts at its first page.
  await page.getByRole("button", { name: "Next" }).focus();
  for (const range of ["51–100", "101–150"]) {
    await page.keyboard.press("Enter");
    await see(range);
  }
  await press(page, "Previous");
  await see("51–100");
  assert.match((await previews())[0], /"Id":4949,/);
  await search("grace");
  await see("1–1 · Searched the whole store.");

  // A request that reached its work limit does not claim that nothing matches.
  const stopEarly = (json, query) => { if (!query.has("cursor")) json.messages = []; };
  await withResponses(/api\/history/, stopEarly, async () => {
    await search("customer");
    await see("Nothing found so far.");
    await press(page, "Next");
    await row("\"Id\":4949,").waitFor();
  });
}

async function detailsHaveAUrlAndCloseWithBack() {
  await search("grace");
  await row("Grace").click();
  await details().getByText(traceId).waitFor();
  const shared = page.url();
  await page.goBack();
  await details().waitFor({ state: "hidden" });
  assert.match(await page.locator(":focus").innerText(), /Grace/);
  assert.equal(await page.getByRole("searchbox").inputValue(), "grace");

  await page.goto("about:blank");
  await page.goto(shared);
  await details().getByText("Grace Hopper").waitFor();
  await press(details(), "Close");
  await row("Grace").waitFor();
  assert.doesNotMatch(page.url(), /open=/);
}

async function retryAllAsksWithTheCount() {
  await visit(page, "Dead letters");
  await see("1–50 of 5,000");
  assert.deepEqual(await region("Causes").locator("b").allInnerTexts(), ["3,900", "1,000", "100"]);
  const first = await previews();
  await press(page, "Next");
  await see("51–100 of 5,000");
  assert.equal(new Set([...first, ...await previews()]).size, 100);
  await press(page, "First");
  await see("1–50 of 5,000");

  // A selection does not outlast the visit.
  await page.getByLabel("Select all on this page").check();
  await visit(page, "Groups");
  await page.goBack();
  await see("Retry all");
  await inspect("dead letters");

  const retries = [];
  page.on("request", request => request.url().endsWith("/retry") && retries.push(request.postData()));
  // The count searches from the same end of the queue as the change.
  await Promise.all([page.waitForRequest(/order=newest&limit=0/), press(page, "Retry all")]);
  await see("Retry 5,000 dead letters of billing?");
  await page.keyboard.press("Enter"); // The focus starts on the harmless button.
  await question().waitFor({ state: "hidden" });
  assert.deepEqual(retries, []);
}

async function selectionSurvivesUpdates() {
  for (const id of [6002, 6003]) await publishOrder(id, "Selected");
  await see("1–50 of 5,002");
  const before = await previews();
  assert.match(before[0] + before[1], /Selected.*Selected/);
  await row("Selected").first().getByRole("checkbox").focus();
  for (const key of ["Space", "ArrowDown", "Space"]) await page.keyboard.press(key);
  await publishOrder(6004, "Latecomer");
  await see("5,003 dead letters");
  await page.waitForResponse(/api\/groups/);
  await inspect("selection");
  assert.deepEqual(await previews(), before);
  await press(page, "Discard 2 selected");
  await answer(page, "Discard 2 dead letters of billing?", "Discard");
  await see("1–50 of 5,001");
  assert.equal(await row("Selected").count(), 0);

  // A new search drops the selection, and limits what the buttons change.
  await page.getByLabel("Select all on this page").check();
  await see("Retry 50 selected");
  await search("latecomer");
  await press(page, "Discard all matches");
  await answer(page, "Discard 1 dead letter of billing?", "Discard");
  await see("No dead letter matches.");
  await see("5,000 dead letters");
}

async function failedRetryShowsTheLastFailure() {
  await search("grace");
  await row("Grace").getByText("declined in call 1.").click();
  await page.reload();
  await details().getByText(traceId).waitFor();
  await press(details(), "Retry");
  await details().getByRole("definition").getByText("declined in call 2.").waitFor();
  await inspect("details");
  await page.goBack();
  await row(/Grace.*declined in call 2\. 2 /).waitFor();
  const response = await fetch(url + "api/dead-letters?group=billing&topic=orders&find=grace");
  const [{ lastFailure }] = (await response.json()).deadLetters;
  await row("Grace").getByTitle(await page.evaluate(time => dateAndTime(time), lastFailure)).waitFor();
}

async function operatorPausesFindsRetriesOneCauseAndResumes() {
  await visit(page, "Groups");
  await press(page, "Pause billing");
  await question().getByLabel("Duration").selectOption("30 minutes");
  await inspect("pause");
  await answer(page, "Pause billing?", "Pause");
  await row(/^billing Paused since \d.*, until \d.* paused by operator/).waitFor();
  await see(/^Paused billing\. $/);
  await inspect("groups");

  // From here on, every call of the handler succeeds and is recorded.
  await fetch(new URL("/repair", url), { method: "POST" });
  await publishOrder(7000, "Patient");
  await visit(page, "Overview");
  await region("Needs attention").getByText("Paused by an operator since").waitFor();
  await row(/^billing paused by operator [\d,.]+\/s 1 \d+\s(s|min) 5,000 dead letters$/).waitFor();
  await region("Jobs").getByText(/^Handled 0\/s 0 in/).waitFor();
  await region("Jobs").getByText(/^Failed \S+ [1-9][\d,]* in/).waitFor();

  await follow(row("billing"), "5,000 dead letters");
  await search("grace hopper");
  await see("1–1 of 1");
  await row(/Grace.*declined/).waitFor();
  await region("Causes").getByRole("button", { name: /^1 .*declined/ }).click();
  await search("");
  await see("1–50 of 100");
  await press(page, /^Retry the cause .*declined/);
  await see("when the group is resumed");
  await inspect("retry cause");
  await answer(page, "Retry 100 dead letters of billing?", "Retry");
  await row("retry requested").nth(49).waitFor();
  assert.deepEqual((await facts()).billed, []);

  await press(page, "Resume group billing");
  await visit(page, "Overview");
  await row(/^billing active [\d,.]+\/s 0 – 4,900 dead letters$/).waitFor();
  await region("Jobs").getByText(/^Handled \S+ 101 in/).waitFor();
  assert.deepEqual((await facts()).billed, [...Array.from({ length: 100 }, (_, i) => 50 * i), 7000]);
  await inspect("overview");
}

async function pauseCancelsASingletonTask() {
  await untilService(service => service.isReporting);
  await visit(page, "Groups");
  await press(page, "Pause report");
  await withResponses(/api\/groups\/pause/, result => result.unconfirmed.push("south"),
    () => answer(page, "The task is cancelled", "Pause"));
  await see("These members have not confirmed it yet: south.");
  await row(/^report Paused since .*until it is resumed/).waitFor();
  await untilService(service => !service.isReporting);
  await row("Still working").waitFor({ state: "detached" });

  await withResponses(/api\/groups$/, ({ groups }) => {
    groups.find(group => group.name === "report").members
      .push({ node: "south", state: "active", partitions: 0, inFlight: 0 });
    groups.find(group => group.name === "billing").state = "paused";
  }, async () => {
    await row(/^report .*Still working: south\./).waitFor();
    await row(/^billing orders paused by failures .* Pause billing$/).waitFor();
    await follow(page, "report");
    await inspect("working member");
  });
  await press(page, "Resume report");
  await untilService(service => service.isReporting);
}

async function featureFlagIsRepairedAndRemoved() {
  await post(url, { topic: "flags", key: "dark-mode", text: "True" });
  await visit(page, "Maps");
  await row("flags 1 undecodable value Boolean 2").waitFor();
  await row("sessions Order 600").waitFor();
  await inspect("maps");
  await visit(page, "Overview");
  await follow(region("Needs attention"), "flags This node cannot decode 1 value.");
  await see("1–1 of 1");
  await follow(page, "Show all values");
  await row(/^new-checkout false \d/).waitFor();
  await row(/^dark-mode True Cannot be decoded/).waitFor();
  await inspect("map");

  // Neither an error nor an update takes the user's input away.
  await press(page, "Edit dark-mode");
  const editor = question().getByLabel("Value as JSON");
  assert.equal(await editor.inputValue(), "True");
  for (const [text, error] of [["True", "Invalid JSON"], ["17", "Boolean"]]) {
    await editor.fill(text);
    await press(question(), "Save");
    await question().getByRole("alert").getByText(error).waitFor();
  }
  await post(url, { topic: "flags", key: "dark-mode", text: "Maybe" });
  await see("Maybe");
  assert.equal(await editor.inputValue(), "17");
  await inspect("edit");
  await editor.fill("true");
  await press(question(), "Save");
  await untilService(service => service.flags["dark-mode"]);
  await page.locator("#status").getByText("undecodable").waitFor({ state: "detached" });
  await press(page, "Remove new-checkout");
  await answer(page, "Remove new-checkout?", "Remove");
  await row("new-checkout").waitFor({ state: "detached" });
  await untilService(service => !("new-checkout" in service.flags));

  // The editor has all of a value that the list truncates, and keeps a 64-bit number exact.
  const json = `{"id":9007199254740993,"note":"${"x".repeat(5000)}"}`;
  await post(url, `{"topic": "notes", "key": "long", "json": ${json}}`);
  await page.goto(url + "#/maps?map=notes");
  await press(page, "Edit long");
  await editor.fill((await editor.inputValue()).replace("note", "text"));
  await press(question(), "Save");
  await see("Saved long.");
  const saved = await (await fetch(url + "api/maps/values?topic=notes&key=long")).text();
  assert.ok(saved.includes(json.replace("note", "text")));
}

async function scheduledMessageIsFoundAndCancelled() {
  await visit(page, "Scheduled");
  await see("1–50 of 120");
  assert.match((await previews())[0], /"Id":0,/);
  await inspect("scheduled");
  await search("grace");
  await row("reminder-100").getByText("Grace").click();
  await page.reload();
  await press(details(), "Cancel message reminder-100");
  await answer(page, "Cancel reminder-100?", "Cancel the message");
  await details().getByText("Cancelled reminder-100.").waitFor();
  await details().getByText("no longer scheduled").waitFor();
  await page.goBack();
  await see("No scheduled message matches.");
  await search("");
  await see("1–50 of 119");
}

async function overdueMessageNeedsAttention() {
  await visit(page, "Overview");
  assert.equal(await region("Needs attention").getByText("Scheduled").count(), 0);
  const status = await page.evaluate(() => state), scheduleProblem = "A message is overdue.";
  assert.equal(status.scheduleProblem, null);
  const body = `event: status\ndata: ${JSON.stringify({ ...status, scheduleProblem })}\n\n`;
  await page.route("**/api/page", route => route.fulfill({ contentType: "text/event-stream", body }));
  await page.reload();
  await follow(region("Needs attention"), scheduleProblem);
  await page.locator("#scheduled").getByText(scheduleProblem).waitFor();
  await page.unrouteAll();
  await page.reload();
}

async function everyPageSaysWhoHoldsTheLease() {
  await visit(page, "Overview");
  const status = await page.evaluate(() => state), lease = "The instance a on b works for the database of ShopDb.";
  assert.deepEqual(status.leases, []);
  const body = `event: status\ndata: ${JSON.stringify({ ...status, leases: [lease] })}\n\n`;
  await page.route("**/api/page", route => route.fulfill({ contentType: "text/event-stream", body }));
  await page.reload();
  await page.getByText(lease).waitFor();
  await visit(page, "Scheduled");
  assert.ok(await page.getByText(lease).isVisible());
  await page.unrouteAll();
  await page.reload();
}

async function searchThatIsOffIsExplained() {
  await page.locator("#connecting").waitFor({ state: "hidden" });
  const status = await page.evaluate(() => state), searchRefusal = "This node does not search.";
  assert.equal(status.searchRefusal, null);
  const body = `event: status\ndata: ${JSON.stringify({ ...status, searchRefusal })}\n\n`, searches = [];
  await page.route("**/api/page", route => route.fulfill({ contentType: "text/event-stream", body }));
  await page.reload();
  await page.route(/api\/(history|scheduled)/, route => searches.push(route.request().url()));
  for (const place of ["messages?topic=orders", "scheduled", "messages?view=history"]) {
    await page.goto(`${url}#/${place}`);
    await page.locator("#" + place.split("?")[0]).getByText(searchRefusal).waitFor();
  }
  assert.equal(await page.getByLabel("Live view or history").isVisible(), false);
  assert.deepEqual(searches, []);
  await page.unrouteAll();
  await page.goto(`${url}#/overview`);
  await page.reload();
}

async function failuresAreShown() {
  await visit(page, "Dead letters");
  await page.route(/api\/dead-letters/, route => route.fulfill({ status: 503, json: { reason: "The disk is full." } }));
  await press(row("customer").first(), "Retry");
  await page.locator("#result").getByText("The disk is full.").waitFor();

  // The old rows do not pass for the result of a search that failed, and the search recovers by itself.
  await search("gateway");
  await page.getByRole("alert").getByText("The disk is full.").waitFor();
  assert.deepEqual(await previews(), []);
  await page.unrouteAll();
  await see("1–50 of 1,000");
}

async function viewerSeesNoActions() {
  const actions = page.getByRole("button", { name: /^(Retry|Discard|Pause \w|Cancel|Edit|Remove|Send)/ })
    .or(page.getByRole("checkbox"));
  for (const Role of ["operator", "viewer"]) {
    await page.setExtraHTTPHeaders({ Role });
    await page.reload();
    for (const [place, text] of [
      ["groups", "report"], ["messages?topic=orders", "Patient"], ["scheduled", "reminder-0"],
      ["maps?map=flags", "dark-mode"], ["dead-letters", "billing address"],
    ]) {
      await page.goto(`${url}#/${place}`);
      await row(text).first().waitFor();
      assert.equal(await actions.count() > 0, Role === "operator", `${Role} at ${place}`);
    }
    assert.equal(await page.getByText("read-only").isVisible(), Role === "viewer");
  }
  await inspect("read only");
}

await withNodes(280, async () => {
  const folder = await mkdtemp(path.join(tmpdir(), "flood-"));
  const node = await service("--name", "north", "--store", path.join(folder, "north.db"), "--incident", "true");
  const browser = await browse();
  url = node.url;
  page = await browser.newPage({ viewport: desktop });
  const problems = watchForProblems(page, url);
  await page.goto(url);
  await page.locator("#status").getByText("5,000 dead letters").waitFor({ timeout: 120_000 });

  await topicShowsItsHistory();
  await detailsHaveAUrlAndCloseWithBack();
  await retryAllAsksWithTheCount();
  await selectionSurvivesUpdates();
  await failedRetryShowsTheLastFailure();
  await operatorPausesFindsRetriesOneCauseAndResumes();
  await pauseCancelsASingletonTask();
  await scheduledMessageIsFoundAndCancelled();
  await overdueMessageNeedsAttention();
  await everyPageSaysWhoHoldsTheLease();
  await searchThatIsOffIsExplained();
  assert.deepEqual(problems, []);

  // These steps provoke error responses, which the browser logs.
  await featureFlagIsRepairedAndRemoved();
  await failuresAreShown();
  await viewerSeesNoActions();
  assert.deepEqual(problems.filter(problem => !/status of (400|403|503)/.test(problem)), []);

  await browser.close();
  await kill(node.child);
  await rm(folder, { recursive: true });
  console.log("incident: ok");
});
