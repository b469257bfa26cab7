// Steps and assertions that apply to every page of the dashboard.
import { strict as assert } from "node:assert";

export const pageNames =
  ["Overview", "Messages", "Topics", "Groups", "Jobs", "Scheduled", "Recurring", "Dead letters", "Maps", "Nodes"];
export const desktop = { width: 1440, height: 900 }, phone = { width: 360, height: 780 };

/** Returns a list that collects script errors and requests to anything but the dashboard's own URL. */
export function watchForProblems(page, url) {
  const problems = [];
  page.on("console", message => { if (message.type() === "error") problems.push(message.text()); });
  page.on("pageerror", error => problems.push(error.message));
  page.on("request", request => {
    if (!request.url().startsWith(url) && !request.url().startsWith("data:")) problems.push("reached " + request.url());
  });
  return problems;
}

/** Opens a page through the navigation, and waits for its data. */
export async function visit(page, name) {
  await page.locator("#pages").getByRole("link", { name }).click();
  await page.waitForFunction(
    name => document.title.startsWith(name) && !document.querySelector("main").innerText.includes("Loading…"), name);
}

/** Opens the Messages page, and leaves its history for the live view. */
export async function visitLiveMessages(page) {
  await visit(page, "Messages");
  await page.getByLabel("Live view or history").selectOption("live");
  await page.locator("#log .pager").waitFor({ state: "detached" });
}

export const press = (parent, name) => parent.getByRole("button", { name, exact: true }).click();

/** Presses a button of the confirmation that contains a text, and waits until the confirmation has closed. */
export async function answer(page, text, label) {
  const question = page.getByRole("alertdialog").filter({ hasText: text });
  await press(question, label);
  await question.waitFor({ state: "hidden" });
}

/** Asserts that the frame fits the window, that nothing needs scrolling sideways, and that no heading is broken. */
export async function assertFits(page) {
  const misfits = await page.evaluate(async () => {
    await new Promise(done => requestAnimationFrame(() => setTimeout(done))); // lets a resized page render
    const shown = selector => [...document.querySelectorAll(selector)].filter(element => element.checkVisibility());
    const hasBrokenWord = text => [...text.textContent.matchAll(/\w+/g)].some(word => {
      const range = new Range();
      range.setStart(text, word.index);
      range.setEnd(text, word.index + word[0].length);
      return new Set([...range.getClientRects()].map(box => box.top)).size > 1;
    });
    return [
      ...shown("html, main, .scroll, th, .time, .state, .actions").filter(e => e.scrollWidth > e.clientWidth),
      ...shown(innerWidth < 1100 ? "html" : "html, main").filter(e => e.scrollHeight > e.clientHeight),
      ...shown("button, input, select, #pages a, text").filter(e => e.getBoundingClientRect().right > innerWidth),
      ...shown("th, #address bdi, .address").filter(e => [...e.childNodes].some(hasBrokenWord)),
    ].map(element => element.outerHTML.slice(0, 80));
  });
  assert.deepEqual(misfits, [], `${page.url()} at ${page.viewportSize().width} pixels: ${misfits[0]}`);
}

/** Saves the current page in the light and the dark colour scheme. */
export async function saveScreenshots(page, prefix, name) {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    const parts = [prefix, name.toLowerCase().replace(" ", "-"), page.viewportSize().width, colorScheme];
    await page.screenshot({ path: parts.join("-") + ".png" });
  }
}
