// Tests the dashboard's topics, consumer groups and dead letters. Run with tests/browser/run. With an argument, it also
// saves screenshots: node groups.test.mjs FILE_PREFIX
import { strict as assert } from "node:assert";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { application, browse, post, start, withNodes } from "./nodes.mjs";

await withNodes(180, async () => {
  const folder = await mkdtemp(path.join(tmpdir(), "flood-"));
  const child = start("dotnet",
    [application, "--urls", "http://127.0.0.1:0", "--name", "north", "--store", path.join(folder, "north.db")]);
  const output = createInterface({ input: child.stdout }), handled = [];
  const url = (await once(output, "line"))[0] + "/flood/";
  output.on("line", line => handled.push(line));
  const browser = await browse(), page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  const problems = [],
    screenshot = name => process.argv[2] && page.screenshot({ path: `${process.argv[2]}-${name}.png` });
  page.on("console", message => { if (message.type() === "error") problems.push(message.text()); });
  page.on("pageerror", error => problems.push(error.message));
  await page.goto(url);
  for (let i = 1; i <= 3; i++)
    await post(url, { topic: "orders", text: `order ${i}`, headers: { tenant: "<i>acme</i>" } });
  for (let i = 1; i <= 5; i++) await post(url, { topic: "chat", text: `remark ${i}` });

  // A working group shows its member and partitions. A stalled group shows the cause, and its own topic's lag only.
  const card = name => page.locator(".group", { has: page.getByRole("heading", { name }) });
  await card("billing").getByRole("row", { name: "north (this node) active 256 0" }).waitFor();
  await card("billing").getByRole("button", { name: "3 dead letters" }).waitFor();
  await card("shipping").getByText("Lag 3", { exact: true }).waitFor();
  await card("shipping").getByText("No quorum: 1 of 3 voters; missing: south, west").waitFor();
  await card("shipping").getByText("No work is done").waitFor();
  assert.deepEqual(await page.locator("#named td:first-child").allTextContents(), ["audit"]);
  await page.getByRole("log").getByText("'audit' dead-lettered a message from north").first().waitFor();
  await page.locator("#status.bad").getByText(/6 dead letters · \d unhealthy group/).waitFor();
  await screenshot("groups");

  // The groups' own records do not count as published, in the statistics or in the charts.
  await page.getByText("Node statistics").click();
  await page.getByRole("row", { name: "published on this node 8", exact: true }).waitFor();
  await page.getByRole("row", { name: "internal records" }).waitFor();
  assert.deepEqual(await page.evaluate(() => rates.slice(0, 2).map(rate => rate.read(samples.at(-1).stats))), [8, 8]);
  await page.getByText("Node statistics").click();

  // Both sides of a misspelled topic stand out, and a topic's name is text.
  for (const topic of ["prices", "<b>news"]) await post(url, { topic, text: "12" });
  await page.getByRole("button", { name: "Topics" }).click();
  const topicRow = name => page.locator("#topic-table").getByRole("row", { name });
  for (const name of [
    /^Prices no messages$/, /^prices no subscriber on this node 1 message/, /^<b>news/, /^orders 3 messages.* ago$/,
    /UpdatePrice ?handler 0 0 0/, "audit durable 0 3 0", "billing group 0 3 0", "shipping group 0 0 3",
  ]) await topicRow(name).waitFor();
  await screenshot("topics");
  await page.setViewportSize({ width: 390, height: 844 });
  assert.equal(await page.locator("#topic-view .scroll").evaluate(e => e.scrollWidth - e.clientWidth), 0);
  await screenshot("topics-phone");
  await page.setViewportSize({ width: 1440, height: 900 });
  await page.getByLabel("Filter by name").fill("PRICE");
  await topicRow("orders").waitFor({ state: "detached" });
  assert.deepEqual((await page.locator("#topic-table b").allTextContents()).sort(), ["Prices", "prices"]);
  await page.getByRole("button", { name: "Messages" }).click();
  await page.getByRole("log").getByText("<b>news").waitFor();
  await page.locator("section").evaluateAll(sections => sections.forEach(section => section.scrollTo(0, 0)));

  // The advice for a node on loopback names an application's settings, and not the CLI's options.
  assert.match(await page.locator("#loopback").innerText(), /loopback only; set Hostname/);
  assert.ok(await page.locator("#loopback").isVisible());
  // The peers are in view although groups and values need space too.
  for (let i = 1; i <= 20; i++) await post(url, { topic: "flags", key: `flag-${i}`, json: true });
  await page.locator("#latest tr").nth(19).waitFor();
  const peers = await page.locator("#lonely").boundingBox();
  assert.ok(peers.y + peers.height <= 900, `the peers end at ${peers.y + peers.height}`);
  // On a phone, no word of the address or of a table header is broken across lines.
  await page.setViewportSize({ width: 390, height: 844 });
  assert.deepEqual(await page.evaluate(() => [...document.querySelectorAll("#address, th")]
    .flatMap(element => [...element.childNodes]).filter(node => node.nodeType === Node.TEXT_NODE)
    .flatMap(node => [...node.data.matchAll(/\w+/g)].filter(word => {
      const range = new Range();
      range.setStart(node, word.index);
      range.setEnd(node, word.index + word[0].length);
      return range.getClientRects().length > 1;
    }).map(word => word[0]))), []);
  await page.setViewportSize({ width: 1440, height: 900 });

  const dialog = page.getByRole("dialog"), row = text => dialog.getByRole("row", { name: text });
  const press = (parent, name) => parent.getByRole("button", { name, exact: true }).click();
  for (const [name, opener] of [["billing", card("billing")], ["audit", page.locator("#named")]]) {
    await opener.getByRole("button", { name: /^3/ }).click();
    await dialog.getByRole("heading", { name: `Dead letters of ${name}` }).waitFor();
    // The reason is text, not markup.
    await row("order 1").getByText("The <b>customer</b> is unknown.").waitFor();
    await row("order 3").getByText("Headers and stack trace").click();
    const details = row("order 3").getByText(/tenant: <i>acme<\/i>.*DeadLetterException.* at Consumers/s);
    await details.waitFor();
    await screenshot(name);

    // On a phone, every button is on the screen without scrolling sideways.
    await page.setViewportSize({ width: 360, height: 780 });
    assert.deepEqual(await dialog.getByRole("button").evaluateAll(buttons => buttons
      .filter(button => button.getBoundingClientRect().right > innerWidth).map(button => button.textContent)), []);
    await screenshot(`${name}-phone`);
    await page.setViewportSize({ width: 1440, height: 900 });

    // A discard needs a confirmation.
    page.once("dialog", question => question.dismiss());
    await press(dialog, "Discard all");
    page.once("dialog", question => question.accept());
    await press(row("order 1"), "Discard");
    await dialog.getByText("Discarded 1 message.").waitFor();
    await dialog.getByText("2 messages.", { exact: true }).waitFor();
    await details.waitFor(); // still open in the reloaded list

    await press(row("order 2"), "Retry");
    await row("order 2").waitFor({ state: "detached" });
    await row("order 3").waitFor();
    await press(dialog, "Retry all");
    await dialog.getByText("The queue is empty.").waitFor();
    const own = () => handled.filter(line => line.startsWith(name));
    while (own().length < 2) await once(output, "line");
    assert.deepEqual(own(), [`${name} handled order 2`, `${name} handled order 3`]);
    await press(dialog, "Close");
  }
  await card("billing").getByText("No dead letters").waitFor();
  await page.locator("#status").getByText("no peers yet · 1 unhealthy group", { exact: true }).waitFor();

  assert.deepEqual(problems, []);
  await browser.close();
  child.kill("SIGKILL");
  await once(child, "exit");
  await rm(folder, { recursive: true });
  console.log("topics, consumer groups and dead letters: ok");
});
