// Starts node processes and a browser for the dashboard test and the screenshots.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { chromium } from "playwright-core";

export const configuration = process.env.CONFIGURATION ?? "Debug";
const path = `../../src/FloodActors.Host/bin/${configuration}/net11.0/FloodActors.Host.dll`;
export const program = new URL(path, import.meta.url).pathname;
export const application =
  new URL(`application/bin/${configuration}/net11.0/DashboardApplication.dll`, import.meta.url).pathname;
const started = [];

/** Starts a process that `withNodes` kills at the end. */
export function start(command, args) {
  const child = spawn(command, args, { stdio: ["pipe", "pipe", "inherit"] });
  started.push(child);
  return child;
}

/** Starts a node. `until(test)` resolves to the first event that satisfies the predicate. */
export function node(...args) {
  const child = start("dotnet", [program, "run", "--json", ...args]);
  const events = [];
  const waiting = [];
  createInterface({ input: child.stdout }).on("line", line => {
    const event = JSON.parse(line);
    if (event.event !== "appended" && event.event !== "dropped") events.push(event);
    if (events.length > 5000) events.splice(100, 1000);
    for (const w of [...waiting]) if (w.test(event)) { waiting.splice(waiting.indexOf(w), 1); w.done(event); }
  });
  const until = test => events.find(test) ?? new Promise(done => waiting.push({ test, done }));
  return {
    child,
    type: line => child.stdin.write(line + "\n"),
    until,
    address: async () => (await until(e => e.event === "listening")).address,
    url: async () => (await until(e => e.event === "serving")).url,
  };
}

/** Starts the test application. Returns its process, its further output lines and its dashboard's URL. */
export async function service(...args) {
  const child = start("dotnet", [application, "--urls", "http://127.0.0.1:0", ...args]);
  const output = createInterface({ input: child.stdout });
  const [address] = await Promise.race([once(output, "line"), once(output, "close")]);
  if (!address) throw new Error("The test application ended during its start.");
  return { child, output, url: address + "/flood/" };
}

/** Kills a process, and waits until it has released its files. */
export async function kill(child) {
  child.kill("SIGKILL");
  await once(child, "exit");
}

/** Publishes { text or json, topic, key } through the HTTP API. A string is posted unchanged. */
export async function post(url, body) {
  const answer = await fetch(new URL("api/messages", url), {
    method: "POST", headers: { "Content-Type": "application/json" },
    body: typeof body === "string" ? body : JSON.stringify(body),
  });
  if (!answer.ok) throw new Error(`${answer.status}: ${await answer.text()}`);
  return answer.json();
}

/** Launches the headless Chromium that the `run` script located. */
export const browse = (...args) =>
  chromium.launch({ executablePath: process.env.CHROMIUM, args: ["--disable-quic", ...args] });

/** Runs a scenario with a timeout, then kills the nodes that it started and exits. */
export async function withNodes(seconds, run) {
  const stop = code => {
    for (const child of started) child.kill("SIGKILL");
    process.exit(code);
  };
  setTimeout(() => { console.error(`timed out after ${seconds} s`); stop(1); }, seconds * 1000);
  try {
    await run();
    stop(0);
  } catch (e) {
    console.error(e);
    stop(1);
  }
}
