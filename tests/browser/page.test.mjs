// Tests the dashboard in headless Chromium against real nodes. Run with tests/browser/run.
import { strict as assert } from "node:assert";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { browse, node, post, withNodes } from "./nodes.mjs";

await withNodes(180, async () => {
  const folder = await mkdtemp(path.join(tmpdir(), "flood-"));
  const a = node("--name", "north", "--http", "127.0.0.1:0", "--store", path.join(folder, "north.db"));
  const url = await a.url(), address = await a.address();
  const browser = await browse();
  const page = await browser.newPage({ viewport: { width: 1200, height: 900 } });
  const problems = [];
  page.on("console", message => { if (message.type() === "error") problems.push(message.text()); });
  page.on("pageerror", error => problems.push(error.message));
  page.on("request", request => {
    if (!request.url().startsWith(url) && !request.url().startsWith("data:")) problems.push("reached " + request.url());
  });

  // Until the node answers, the dashboard claims neither an empty log nor a rate.
  let connect;
  const mayConnect = new Promise(done => connect = done);
  await page.route("**/api/page", async route => { await mayConnect; await route.continue(); }, { times: 1 });
  await page.goto(url);
  assert.equal(await page.locator("#empty").textContent(), "Connecting…");
  assert.doesNotMatch(await page.locator("#rates").textContent(), /0\/s/);
  connect();
  await page.getByText("No messages yet.").waitFor();
  assert.equal(
    await page.evaluate(() => payload({ payload: "", headers: { tenant: "<b>", id: "7" } }).textContent),
    "tenant=<b>, id=7");

  const status = page.locator("#status");
  await page.getByRole("heading", { name: "north" }).waitFor();

  // A node without peers is not an error: the dashboard shows a working join command.
  await status.getByText("no peers yet").waitFor();
  const join = (await page.locator("#join").textContent()).split(" ");
  assert.equal(join.at(-1), address);
  let b = node("--name", "south", ...join.slice(join.indexOf("--peer")));
  const south = await b.address();
  const far = node("--name", "far", "--peer", south); // not linked to north, which must still show it as a publisher
  await status.getByText("1 link", { exact: true }).waitFor();
  await page.locator("#lonely").waitFor({ state: "hidden" });

  // The node list includes nodes that are not direct peers.
  await page.getByText("All nodes").click();
  await page.locator("#nodes tr", { hasText: "far" }).waitFor();
  await page.locator("#map line").nth(1).waitFor({ state: "attached" });
  assert.equal(await page.locator("#map circle").count(), 3);
  await page.getByText("All nodes").click();

  // Keyboard input: Enter sends, and Shift+Enter inserts a line break.
  await page.getByRole("textbox", { name: "Message", exact: true }).focus();
  await page.keyboard.type("hello from the page");
  await page.keyboard.press("Shift+Enter");
  await page.keyboard.type("and its second line");
  await page.keyboard.press("Enter");
  const text = "hello from the page\nand its second line";
  await b.until(e => e.event === "message" && e.payload === text);
  const log = page.getByRole("log");
  await log.getByText("hello from the page").waitFor();
  assert.ok((await log.locator(".text").first().innerText()).includes(text));

  // Publish JSON with a topic and a key.
  await page.getByText("Topic, key, JSON").click();
  await page.getByLabel("Topic of the message").fill("levels");
  await page.getByLabel("Key of the message").fill("upper-lock");
  await page.getByLabel("JSON", { exact: true }).check();
  await page.getByRole("textbox", { name: "Message", exact: true }).fill("{\"cm\": 120");
  await page.getByRole("button", { name: "Send" }).click();
  await page.getByText("Invalid JSON").waitFor();
  await page.getByRole("textbox", { name: "Message", exact: true }).fill("{\"cm\": 120}");
  await page.getByRole("button", { name: "Send" }).click();
  const received = await b.until(e => e.event === "message" && e.topic === "levels");
  assert.deepEqual([received.key, received.payload], ["upper-lock", { cm: 120 }]);
  const value = page.locator("#latest tr", { hasText: "upper-lock" });
  await value.getByText("120").waitFor();
  await post(url, { topic: "levels", key: "upper-lock", json: { cm: 121 } });
  await value.getByText("121").waitFor();
  assert.equal(await page.locator("#latest tr").count(), 1);
  await post(url, { topic: "levels", key: "upper-lock", removed: true });
  await page.locator("#values").waitFor({ state: "hidden" });

  // Markup from peers is rendered as text, and bidirectional control characters are escaped.
  far.type("hello from afar");
  await log.locator("li", { hasText: "hello from afar" }).getByText("far", { exact: true }).waitFor();
  b.type("<img src=x onerror=alert(1)>");
  await log.getByText("<img src=x onerror=alert(1)>").waitFor();
  b.type("the file is \u202Etxt.exe");
  await log.getByText("the file is ‹U+202E›txt.exe").waitFor();
  b.type("x".repeat(5000));
  await log.getByText("(5,000 bytes)").waitFor();

  // Store size and write status.
  const store = page.locator("#store");
  await store.getByText(/^[1-9]\d*\smessages, \d+\.\d\sMB, since /).waitFor();
  await store.getByText("Store writes are up to date").waitFor();

  // Search and filters select messages, and Pause freezes the list.
  await page.getByLabel("Search the messages").fill("afar");
  await log.locator("li").nth(1).waitFor({ state: "detached" });
  await page.getByLabel("Search the messages").fill("");
  await page.getByLabel("Publisher", { exact: true }).selectOption("far");
  await log.locator("li").nth(1).waitFor({ state: "detached" });
  assert.match(await log.innerText(), /hello from afar/);
  await page.getByLabel("Publisher", { exact: true }).selectOption("");
  await page.getByRole("button", { name: "Pause" }).click();
  far.type("written during the pause");
  await page.getByRole("button", { name: "Resume (1 new)" }).click();
  await log.getByText("written during the pause").waitFor();

  // At 1,000 messages per second from two publishers, the status stays correct and the newest messages are shown.
  await page.evaluate(() => {
    window.seen = { statuses: new Set(), longest: 0, last: performance.now() };
    const sample = () => {
      const now = performance.now();
      window.seen.longest = Math.max(window.seen.longest, now - window.seen.last);
      window.seen.last = now;
      window.seen.statuses.add(document.getElementById("status").textContent);
      requestAnimationFrame(sample);
    };
    requestAnimationFrame(sample);
  });
  let sent = 0;
  const load = setInterval(() => {
    for (let i = 0; i < 35; i++) b.type(`measurement ${++sent}: ${(20 + 3 * Math.sin(sent / 9)).toFixed(2)}`);
    for (let i = 0; i < 15; i++) far.type(`signal ${++sent}`);
  }, 50);
  // Read everything in one evaluation, because each render replaces these elements.
  await page.waitForFunction(() => {
    const rate = parseFloat(document.querySelector("#rates b").textContent.replace(/,/g, ""));
    const authors = [...document.querySelectorAll("#authors span")].map(e => e.textContent);
    return rate > 700 && authors.join() === "south,far";
  });
  const { statuses, longest } = await page.evaluate(() =>
    ({ statuses: [...window.seen.statuses], longest: window.seen.longest }));
  assert.deepEqual(statuses, ["1 link"]);
  assert.equal(await page.locator("#messages li").count(), 200);

  // A newly opened dashboard shows the rate history.
  const second = await browser.newPage();
  await second.goto(url);
  await second.waitForFunction(() =>
    (document.querySelector("#rates path").getAttribute("d") || "").split("L").length > 5);
  await second.getByRole("button", { name: "Topics" }).click();
  await second.getByRole("row", { name: /^\(no topic\).* messages · [1-9][\d,.]*\/s/ }).waitFor();
  await second.close();

  // Nothing is clipped, at any width.
  for (const width of [390, 800, 1200, 1440, 1920]) {
    await page.setViewportSize({ width, height: 900 });
    // The graph is redrawn for the new width on the next status update.
    await page.waitForFunction(() => {
      const texts = [...document.querySelectorAll("#graph text")];
      return texts.length > 0 && texts.every(e => e.getBoundingClientRect().height >= 11);
    });
    const sizes = await page.evaluate(() => ({
      document: document.documentElement.scrollWidth,
      height: document.documentElement.scrollHeight,
      tables: [...document.querySelectorAll(".scroll")].map(e => e.scrollWidth - e.clientWidth),
    }));
    const clipped = await page.locator("#author").evaluate(select => {
      const copy = document.body.appendChild(select.cloneNode());
      copy.append(select.options[0].cloneNode(true));
      copy.style.width = "max-content";
      const missing = copy.offsetWidth - select.offsetWidth;
      copy.remove();
      return missing;
    });
    assert.ok(clipped <= 0, `${width}: the publisher filter lacks ${clipped} pixels`);
    assert.ok(sizes.document <= width, `${width}: the page is ${sizes.document} wide`);
    // On a desktop screen only the lists scroll.
    assert.ok(width < 1000 || sizes.height <= 900, `${width}: the page is ${sizes.height} high`);
    assert.deepEqual(sizes.tables, sizes.tables.map(() => 0), `${width}: a table is clipped`);
  }
  clearInterval(load);

  // A disconnected peer appears in the header, the table and the graph until it reconnects.
  b.child.kill("SIGKILL");
  await status.getByText("0 links, 1 disconnected").waitFor();
  await page.getByRole("cell", { name: "disconnected" }).waitFor();
  await page.locator("#graph g.away").waitFor();
  b = node("--name", "south", "--port", south.split(":")[1], "--peer", address);
  await status.getByText("1 link", { exact: true }).waitFor();
  assert.equal(await page.getByRole("cell", { name: "disconnected" }).count(), 0);

  // One dead peer turns the header red, although another link works.
  far.type(`/connect ${address}`);
  await page.locator("#status.good").getByText("2 links", { exact: true }).waitFor();
  far.child.kill("SIGKILL");
  await page.locator("#status.bad").getByText("1 link, 1 disconnected").waitFor();

  // A failing store shows the cause.
  await rm(path.join(folder, "north.db"));
  await post(url, { text: "one more" });
  await store.getByText(/^Store writes are failing: .*north\.db was deleted/).waitFor();
  await status.getByText("store failing").waitFor();
  await rm(folder, { recursive: true });

  assert.deepEqual(problems, []);
  await browser.close();
  console.log(`dashboard: ok; at 1,000 messages per second the longest frame took ${longest.toFixed(0)} ms`);
});
