// Tests the dashboard's recurring jobs, and the CLI's view of them. Run with tests/browser/run. With an argument, it
// also saves screenshots: node recurring.test.mjs FILE_PREFIX
import { strict as assert } from "node:assert";
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { answer, assertFits, desktop, phone, press, visit, watchForProblems } from "./dashboard.mjs";
import { browse, kill, program, service, withNodes } from "./nodes.mjs";

await withNodes(180, async () => {
  const folder = await mkdtemp(path.join(tmpdir(), "flood-"));
  const { child, url } =
    await service("--name", "north", "--store", path.join(folder, "north.db"), "--recurring", "true");
  const browser = await browse(), page = await browser.newPage({ viewport: desktop });
  const problems = watchForProblems(page, url);
  const screenshot = name => process.argv[2] && page.screenshot({ path: `${process.argv[2]}-${name}.png` });
  const row = name => page.getByRole("row", { name });
  const flood = async (...args) => (await promisify(execFile)("dotnet", [program, ...args, "--node", url])).stdout;
  await page.goto(url);
  await visit(page, "Recurring");
  await row(/^poller \*\/2 \* \* \* \* \* UTC .* succeeded .* on north/).waitFor();
  await row(/^export 0 0 29 2 \* Europe\/Berlin in \d+\sd .* never/).waitFor();

  // An override stands beside the schedule in the code.
  assert.ok((await fetch(new URL("/wipe/off", url), { method: "POST" })).ok);
  await row(/^wipe @manual override UTC In the code: 0 3 29 2 \* \(UTC\) Overridden .+ manual only .*never/).waitFor();

  // A failed run needs attention until a run succeeds. Its error is text.
  await press(page, "Run export now");
  await answer(page, "Run export now?", "Run now");
  await row(/^export The job has failed: The <b>bucket<\/b> does not exist\. .* failed /).waitFor();
  await page.locator("#status.bad", { hasText: "1 failing recurring job" }).waitFor();
  await press(page, "Pause report");
  await answer(page, "Pause report?", "Pause");
  await row(/^report .* paused since /).waitFor();
  for (const viewport of [phone, desktop]) {
    await page.setViewportSize(viewport);
    await assertFits(page);
    await screenshot("recurring-" + viewport.width);
  }
  await visit(page, "Overview");
  await screenshot("overview");
  await page.getByRole("link", { name: "export The job has failed" }).click();
  await page.getByRole("button", { name: "Run export now" }).waitFor(); // The overview has three rows of the poller.
  await row("poller").waitFor({ state: "hidden" });

  const listing = await flood("recurring");
  assert.match(listing,
    /^export: 0 0 29 2 \* \(Europe\/Berlin\)\n {2}next .+ [+-]\d\d:\d\d\n {2}last .+ on north: failed\n {2}problem /);
  assert.match(listing, /^report: .+\n {2}paused +since .+\n {2}last +never$/m);
  assert.match(listing,
    /^wipe: @manual \(UTC\)\n {2}code +0 3 29 2 \* \(UTC\)\n {2}override @manual .+ since .+\n {2}next +only when/m);
  await assert.rejects(flood("trigger", "report"), { code: 1, stderr: /is paused\. Resume it first/ });
  await flood("trigger", "export");
  await row(/^export 0 0 .* succeeded /).waitFor();
  await page.locator("#recurring-badge:empty").waitFor({ state: "attached" });
  await page.locator("#dead-letters-badge:empty").waitFor({ state: "attached" });

  // The runs are listed newest first, and each opens its history.
  await page.getByRole("link", { name: "All runs of export" }).click();
  await row(/succeeded north \d+\sms$/).waitFor();
  assert.match(await page.getByRole("row").last().innerText(), /dead-lettered\s+The <b>bucket<\/b> does not exist\./);
  for (const viewport of [phone, desktop]) {
    await page.setViewportSize(viewport);
    await assertFits(page);
    await screenshot("runs-" + viewport.width);
  }
  await row("dead-lettered").click();
  await page.getByRole("dialog").getByText(/"job": "export"/).waitFor();
  await page.getByRole("dialog").getByRole("link", { name: "Show the dead letters" }).click();
  await page.getByRole("heading", { name: "Dead letters of export" }).waitFor();
  assert.match(await flood("runs", "export"),
    /^.+ [\da-f]{32} {2}succeeded on north at .+, took .+\n.+ dead-lettered on north .+ {2}reason +The <b>bucket/s);

  assert.deepEqual(problems, []);
  await browser.close();
  await kill(child);
  await rm(folder, { recursive: true });
  console.log("recurring jobs: ok");
});
