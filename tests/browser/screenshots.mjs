// Takes screenshots of the dashboard: node screenshots.mjs FILE_PREFIX [PEERS] [MESSAGES_PER_SECOND]
import { browse, node, post, withNodes } from "./nodes.mjs";

const [files, peers = "5", rate = "0"] = process.argv.slice(2);
const names = ["south", "west", "harbour", "upper-lock", "east", "weir-3", "mill", "bridge", "gauge-17", "dam"];

await withNodes(240, async () => {
  const north = node("--name", "north", "--http", "127.0.0.1:0");
  const url = await north.url(), address = await north.address(), others = [];
  for (let i = 0; i < Number(peers); i++) {
    const name = names[i] ?? `station-${i + 1}`;
    others.push(node("--name", name, "--peer", address, "--http", "127.0.0.1:0"));
    await others.at(-1).until(e => e.event === "connected");
  }
  const urls = await Promise.all(others.map(other => other.url()));
  const browser = await browse();
  const page = await browser.newPage();
  page.on("pageerror", error => console.error(error));
  await page.goto(url);
  if (others.length > 0) {
    await post(urls[0], { text: "Water at the upper lock is 40 cm above normal." });
    await post(urls[1], { text: "Thanks. We open the gates at 14:00.\nCall me if it rises before that." });
    for (let i = 0; i < 9; i++)
      await post(urls[i % urls.length],
        { topic: "levels", key: names[i], json: { cm: 120 + 7 * i, trend: i % 3 - 1 } });
    await post(urls[0], {
      topic: "forecasts",
      json: { issued: "06:00", hours: Array.from({ length: 24 }, (_, h) => ({ h, cm: 100 + h })) }
    });
    await post(urls[1], { topic: "settings", key: "alarm-at", json: 180 });
    await post(urls[2 % urls.length], { text: "\u05E9\u05DC\u05D5\u05DD, the pump is on \u202Egnp.exe" });
  }
  const perTick = Math.ceil(Number(rate) / 20);
  let sent = 0;
  if (rate > 0) setInterval(() => {
    for (let i = 0; i < perTick; i++)
      others[sent % Math.min(4, others.length)]
        .type(`measurement ${++sent}: ${(20 + 3 * Math.sin(sent / 9)).toFixed(2)}`);
  }, 50);
  await new Promise(done => setTimeout(done, rate > 0 ? 20_000 : 6_000));
  for (const width of [390, 1440, 1920]) {
    await page.setViewportSize({ width, height: width === 390 ? 844 : 1000 });
    for (const colorScheme of ["light", "dark"]) {
      await page.emulateMedia({ colorScheme });
      await new Promise(done => setTimeout(done, 1200));
      await page.screenshot({ path: `${files}-${width}-${colorScheme}.png`, fullPage: width === 390 });
    }
  }
  await browser.close();
});
