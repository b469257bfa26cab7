// Tests the Jobs page, a job's panel, and errors of several lines (see application/Exports.cs). Run with
// tests/browser/run. With an argument, it also saves screenshots: node jobs.test.mjs FILE_PREFIX
import { strict as assert } from "node:assert";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { answer, assertFits, desktop, phone, press, saveScreenshots, visit, watchForProblems } from "./dashboard.mjs";
import { browse, kill, service, withNodes } from "./nodes.mjs";

await withNodes(180, async () => {
  const folder = await mkdtemp(path.join(tmpdir(), "flood-"));
  const { child, url } = await service("--name", "north", "--store", path.join(folder, "n.db"), "--jobs", "true");
  const browser = await browse(), page = await browser.newPage({ viewport: desktop });
  const problems = watchForProblems(page, url), details = page.getByRole("dialog"), main = page.getByRole("main");
  const row = name => page.getByRole("row", { name });
  const job = (parent, group) => parent.getByRole("region", { name: "Job in " + group });
  const get = async route => (await fetch(url + "api/" + route)).json();
  const idOf = async customer => (await get("history?find=" + customer)).messages[0].id;
  async function inspect(name) {
    for (const viewport of [phone, desktop]) {
      await page.setViewportSize(viewport);
      if (process.argv[2]) await saveScreenshots(page, process.argv[2], name);
      await assertFits(page);
    }
  }
  /** `innerText` has a line break only where the page shows one. */
  async function assertHasLines(parent) {
    await parent.getByText("DETAIL:").filter({ visible: true }).first().waitFor();
    const text = await parent.innerText();
    assert.match(text, /"PK_Exports"\n+DETAIL: Key \("Id"\)=\(<b>7<\/b>\) already exists/);
    assert.doesNotMatch(text, /\\u000|\u240D/);
  }
  async function find(id) {
    await visit(page, "Jobs");
    await page.getByRole("searchbox").fill(id);
  }

  // The Jobs page lists the running job first.
  await page.goto(url + "#/jobs");
  await row(/^export .*failing.* retrying on north, next try in \d+\smin/).waitFor();
  await row(/^export .*hanging.* running for \d+\ss on north 1 Cancel$/).waitFor();
  assert.match(await page.getByRole("row").nth(1).innerText(), /hanging/);
  await assertHasLines(row("failing"));
  await inspect("list");
  const failing = await idOf("failing");
  await page.goto(`${url}#/jobs?open=${failing}&in=flood-job.export&of=export`);
  await details.getByText(/"Customer": "failing"/).waitFor();

  // Retry now adds an attempt to the history.
  await press(details, "Retry now");
  await details.getByText("The job's delay has ended.").waitFor();
  await details.getByText(/^Attempt 2 failed on north/).waitFor();
  await assertHasLines(job(details, "export"));
  await inspect("retrying");
  await press(details, "Close");

  // A cancelled job leaves the list, and its id still finds it.
  await row("hanging").getByRole("button", { name: "hanging" }).click();
  await job(details, "export").getByText("running").waitFor();
  await inspect("running");
  await press(details, "Close");
  await press(row("hanging"), "Cancel");
  await inspect("question");
  await answer(page, "Cancel this job of export?", "Cancel the job");
  await page.getByText("The job is cancelled.").waitFor();
  await row("hanging").waitFor({ state: "detached" });
  await find(` ${(await idOf("hanging")).toUpperCase()} `);
  await job(main, "export").getByText("cancelled").waitFor();
  assert.equal(await job(main, "export").getByRole("button").count(), 0);
  await inspect("cancelled");
  await find(await idOf("fine"));
  await job(main, "export").getByText("succeeded").waitFor();
  assert.match(await job(main, "export").innerText(), /Node\s+north\s+Ended\s+.+\s+Duration\s+[\d.]+\sm?s/);
  await find("0123456789abcdef0123456789abcdef");
  await main.getByText("The message was not found.").waitFor();

  // A job that is only scheduled has a state and a payload too.
  await find((await get("scheduled")).scheduled[0].id);
  await job(main, "export").getByText("waiting").waitFor();
  await press(main, "Show");
  await details.getByText(/"Customer": "later"/).waitFor();
  await inspect("scheduled");
  await press(details, "Cancel job");
  await answer(page, "Cancel this job of export?", "Cancel the job");
  await job(details, "export").getByText("cancelled").waitFor();
  await press(details, "Close");

  // Every page shows the lines of an error.
  await fetch(url + "api/recurring/trigger",
    { method: "POST", headers: { "Content-Type": "application/json" }, body: `{"job":"nightly"}` });
  for (const [name, place] of Object.entries({
    recurring: "recurring", runs: "recurring?job=nightly", group: "groups?group=billing&topic=orders",
    "dead letters": "dead-letters?group=export&topic=flood-job.export", overview: "overview",
  })) {
    await page.goto(`${url}#/${place}`);
    await page.reload();
    await assertHasLines(name === "dead letters" ? row("rejected") : main);
    await inspect(name);
  }
  await page.goto(`${url}#/dead-letters?group=export&topic=flood-job.export&open=${await idOf("rejected")}`);
  await assertHasLines(details.locator("dl"));

  // A message's panel has its state in each group, and a button affects only its own group.
  await page.goto(url + "#/messages?topic=orders");
  await row("4711").getByRole("button").click();
  await job(details, "shipping").getByText("succeeded").waitFor();
  await assertHasLines(job(details, "billing"));
  await inspect("message");
  await press(job(details, "billing"), "Cancel job");
  await answer(page, "Cancel this job of billing?", "Cancel the job");
  await job(details, "billing").getByText("cancelled").waitFor();
  await job(details, "shipping").getByText("succeeded").waitFor();
  assert.deepEqual(problems, []);

  // A user with read-only access sees the jobs without their buttons.
  await page.route("**/api/page/access", route => route.fulfill({ status: 403 }));
  await page.goto(url + "#/jobs");
  await page.reload();
  await row("failing").getByRole("button", { name: "failing" }).click();
  await job(details, "export").getByText("retrying").waitFor();
  assert.equal(await page.locator("button", { hasText: /Cancel|Retry/ }).count(), 0);

  await browser.close();
  await kill(child);
  await rm(folder, { recursive: true });
  console.log("jobs: ok");
});
