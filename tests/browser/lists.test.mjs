// Tests the Jobs page, and the type column of every list (see application/Reminders.cs). Run with
// tests/browser/run. With an argument, it also saves screenshots: node lists.test.mjs FILE_PREFIX
import { strict as assert } from "node:assert";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { assertFits, desktop, phone, press, saveScreenshots, visit, watchForProblems } from "./dashboard.mjs";
import { browse, kill, post, service, withNodes } from "./nodes.mjs";

await withNodes(180, async () => {
  const folder = await mkdtemp(path.join(tmpdir(), "flood-"));
  const { child, url } = await service("--name", "north", "--store", path.join(folder, "n.db"), "--reminders", "true");
  const browser = await browse(), page = await browser.newPage({ viewport: desktop });
  const problems = watchForProblems(page, url), details = page.getByRole("dialog");
  const row = name => page.getByRole("row", { name });
  async function inspect(name) {
    for (const viewport of [phone, desktop]) {
      await page.setViewportSize(viewport);
      if (process.argv[2]) await saveScreenshots(page, process.argv[2], name);
      await assertFits(page);
    }
  }
  async function assertTyped(text, type, preview) {
    assert.equal(await row(text).locator(".type").innerText(), type);
    assert.match(await row(text).locator(".preview").innerText(), preview);
  }
  await page.goto(url);

  // The Messages page opens on the history, and follows new messages. Only a leading $type is a type.
  await visit(page, "Messages");
  await page.getByText(/1–50 · Searched the store/).waitFor();
  await assertTyped("patient-1999", "reminder-due", /^\{"Patient":"patient-1999",/);
  await post(url, { topic: "other", json: { $type: 7 } });
  await assertTyped("other", "7", /^\{\}$/);
  await post(url, { topic: "nested", json: { inner: { $type: "a" } } });
  await assertTyped("nested", "", /^\{"inner":\{"\$type":"a"\}\}$/);
  await inspect("messages");
  await page.getByLabel("Filter by topic").selectOption("nested");
  await page.getByRole("columnheader", { name: "Type" }).waitFor({ state: "detached" });

  await visit(page, "Scheduled");
  await assertTyped("Edsger", "reminder-due", /^\{"Patient":"Edsger"/);
  await inspect("scheduled");
  await visit(page, "Dead letters");
  await assertTyped("Alan", "reminder-due", /^\{"Patient":"Alan"/);
  await inspect("dead letters");

  // A truncated payload has its type too, and the details have the whole payload.
  await visit(page, "Jobs");
  await page.getByText(/^1–\d+ of 68$/).waitFor();
  await assertTyped(/Grace.* postponed on north, next try in \d+\smin 0/,
    "recall-due", /^\(5,\d+ bytes\) \{"Patient":"Grace"/);
  await row(/^reminders .* in \d+\smin The <b>SMS gateway<\/b> did not answer in time. 1/).first().waitFor();
  await inspect("jobs");
  await row("Grace").click();
  await page.reload();
  await details.getByText(/"\$type": "recall-due".*"x{5000}"/s).waitFor();
  await inspect("job");
  await press(details, "Close");
  await page.getByRole("searchbox").fill("patient-1980");
  await page.getByText("1–1", { exact: true }).waitFor();

  // An incomplete list does not claim to be empty.
  const omission = "Jobs of the group reminders in clinic may be missing: south does not answer.";
  await page.route(/api\/jobs/, route =>
    route.fulfill({ json: { jobs: [], total: 0, next: null, incomplete: [omission] } }));
  await page.getByRole("searchbox").fill("");
  await page.getByText(omission).waitFor();
  await page.getByText("No job was found.").waitFor();
  await inspect("incomplete");

  assert.deepEqual(problems, []);
  await browser.close();
  await kill(child);
  await rm(folder, { recursive: true });
  console.log("retrying jobs and message types: ok");
});
