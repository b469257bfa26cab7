// Tests the dashboard of an application with MapFlood behind nginx, over plain HTTP. Run with tests/browser/run.
import { strict as assert } from "node:assert";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { application as program, browse, start, withNodes } from "./nodes.mjs";

async function startApplication(socket, name) {
  await rm(socket, { force: true });
  const child = start("dotnet", [program, "--urls", `http://unix:${socket}`, "--name", name]);
  await once(child.stdout, "data");
  return child;
}

/** Starts nginx with the default proxy settings at /default/, and with the Host header forwarded at /host/. */
async function startProxy(folder, socket) {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const { port } = probe.address();
  await new Promise(done => probe.close(done));
  const file = path.join(folder, "nginx.conf"), upstream = `proxy_pass http://unix:${socket}:/flood/;`;
  await writeFile(file, `
    daemon off; master_process off; pid pid; error_log error.log;
    events {}
    http {
      access_log off;
      ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(kind => `${kind}_temp_path ${kind};`).join(" ")}
      server {
        listen 127.0.0.1:${port};
        location /default/ { ${upstream} }
        location /host/ { ${upstream} proxy_set_header Host $http_host; }
      }
    }`);
  start("nginx", ["-p", folder, "-c", file]);
  while (!await fetch(`http://127.0.0.1:${port}/host/`).then(response => response.ok, () => false)) await delay(20);
  return port;
}

await withNodes(180, async () => {
  const folder = await mkdtemp(path.join(tmpdir(), "flood-")), socket = path.join(folder, "application.sock");
  const application = await startApplication(socket, "first-run");
  // Browsers send Sec-Fetch-Site to localhost, but not to other names over plain HTTP.
  const site = `http://flood.test:${await startProxy(folder, socket)}`;
  const browser = await browse("--host-resolver-rules=MAP flood.test 127.0.0.1", "--no-proxy-server");
  const problems = [];
  const open = async location => {
    const page = await browser.newPage();
    page.on("pageerror", error => problems.push(error.message));
    await page.goto(site + location + "#/messages");
    return page;
  };
  const send = async (page, text) => {
    await page.getByRole("textbox", { name: "Message", exact: true }).fill(text);
    await page.getByRole("button", { name: "Send" }).click();
  };

  // Without the Host header, the application cannot tell its own page from another site, and says what to change.
  const first = await open("/default/");
  await first.getByRole("heading", { name: "first-run" }).waitFor();
  await send(first, "refused");
  await first.locator("#answer").getByText("proxy_set_header Host $http_host").waitFor();

  // A dashboard that exceeds MaxFollowers names that limit, and connects automatically when another one closes.
  const page = await open("/host/"), status = page.locator("#status");
  await status.getByText("FloodPageOptions.MaxFollowers").waitFor();
  await first.close();
  await status.getByText("no peers yet").waitFor();

  // With the recommended nginx setting, Send works.
  await send(page, "sent before the restart");
  await page.getByRole("log").getByText("sent before the restart").waitFor();

  // Copy works although plain HTTP has no clipboard API.
  await page.getByRole("log").getByText("sent before the restart").click();
  await page.getByRole("button", { name: "Copy payload" }).click();
  await page.keyboard.press("Escape");
  await page.locator("#text").press("ControlOrMeta+V");
  assert.equal(await page.locator("#text").inputValue(), "sent before the restart");

  // While the application is down, nginx answers 502. The dashboard reports that, and recovers without a reload.
  application.kill("SIGKILL");
  await status.getByText("node not responding (HTTP 502)").waitFor();
  await send(page, "sent during the restart");
  await page.locator("#answer").getByText("The message was not accepted (HTTP 502).").waitFor();
  await startApplication(socket, "second-run");
  await page.getByRole("heading", { name: "second-run" }).waitFor();
  await status.getByText("no peers yet").waitFor();
  await send(page, "sent after the restart");
  await page.getByRole("log").getByText("sent after the restart").waitFor();

  // The details do not rewrite text that looks like JSON.
  const almostJson = `{"cents":1.0,"a":1,"a":2}`;
  await send(page, almostJson);
  await page.getByRole("log").getByText(almostJson).click();
  assert.equal(await page.getByRole("dialog").locator("pre").innerText(), almostJson);
  await page.keyboard.press("Escape");

  // A user with read-only access is not told to sign in again.
  await page.route("**/api/messages", route => route.fulfill({ status: 403 }));
  await send(page, "forbidden");
  await page.locator("#answer").getByText("you may not make changes").waitFor();

  assert.deepEqual(problems, []);
  await browser.close();
  await rm(folder, { recursive: true });
  console.log("dashboard behind nginx: ok");
});
