// Requests to the node. All URLs are relative, so the dashboard works under any path.
const minPollIntervalMs = 1500;
const hasType = (response, type) => response.headers.get("content-type")?.startsWith(type);
const isDenied = response => response.type === "opaqueredirect" || [401, 403].includes(response.status);

function withQuery(path, parameters) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value)).toString();
  return query ? `${path}?${query}` : path;
}

/** Gets a route, or posts a body to it. Returns the JSON response, or throws an error that is meant for the user. */
async function callApi(url, body, failure = "The request failed") {
  const post = body && { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) };
  const response = await fetch(url, { redirect: "manual", ...post })
    .catch(() => { throw new Error("The node is not responding."); });
  const text = await response.text(), data = hasType(response, "application/json") && parseJson(text);
  if (response.ok && data) return data;
  throw new Error(data?.reason || (hasType(response, "text/plain") && text)
    || (post && response.status === 403 && "Access denied: you may not make changes (HTTP 403).")
    || (isDenied(response) ? "Access denied: reload to sign in." : `${failure} (HTTP ${response.status}).`));
}

/** The latest response of a route. Only `read` starts a request, so a page that is not shown costs the node nothing. */
class Poller {
  static #currentEpoch = 0;
  data = null;
  /** The URL that `data` came from, or null after `expire`. */
  dataUrl = null;
  error = "";
  #url;
  #epoch;
  #intervalMs;
  #startedAt = 0;
  #elapsedMs = 0;
  #isHastened = false;
  #isLoading = false;

  constructor(intervalMs) { this.#intervalMs = intervalMs; }

  /** Returns the latest response, or null before the first. Renders again when a newer one arrives. */
  read(url) {
    // A node that answers slowly is asked less often.
    const waitMs = Math.max(this.#isHastened || this.error ? minPollIntervalMs : this.#intervalMs, 3 * this.#elapsedMs);
    const isDue = this.#epoch !== Poller.#currentEpoch || performance.now() >= this.#startedAt + waitMs;
    if (!this.#isLoading && (url !== this.#url || (isDue && !connectionProblem))) this.#load(url);
    return this.data;
  }

  /** Marks the latest response as outdated, and makes the next `read` start a request. */
  expire() {
    this.#url = this.dataUrl = null;
    this.error = "";
  }

  /** Shortens the current interval, because the response is known to have changed. */
  hasten() { this.#isHastened = true; }

  /** Makes the next `read` of every poller start a request. */
  static expireAll() { Poller.#currentEpoch++; }

  /** Describes a failed or unfinished first request, or a failed update. */
  get notice() {
    if (this.error) return note((this.data ? "These figures are outdated. " : "") + this.error, "warn");
    return !this.data && placeholder("Loading…");
  }

  async #load(url) {
    this.#startedAt = performance.now();
    this.#epoch = Poller.#currentEpoch;
    this.#isHastened = false;
    this.#url = url;
    this.#isLoading = true;
    try {
      this.data = await callApi(url);
      this.dataUrl = url;
      this.error = "";
    } catch (error) { this.error = error.message; }
    this.#isLoading = false;
    this.#elapsedMs = performance.now() - this.#startedAt;
    scheduleRender();
  }
}

/**
 * Passes the events of one connection to `onEvent`, and returns the reason why it ended. EventSource is not used
 * because it hides an error response, such as a proxy's 502 during a restart, and never reconnects after one.
 */
async function readEvents(onEvent) {
  const response = await fetch("api/page", { headers: { Accept: "text/event-stream" }, redirect: "manual" });
  if (isDenied(response)) return "access denied: reload to sign in";
  if (!response.ok || !hasType(response, "text/event-stream")) {
    const reason = hasType(response, "application/json") && (await response.json()).reason;
    return reason || `node not responding (HTTP ${response.status})`;
  }
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = "", read; !(read = await reader.read()).done;) {
    const blocks = (rest + read.value).split("\n\n");
    rest = blocks.pop();
    for (const block of blocks) {
      const [, name, data] = /^event: (\w+)\ndata: (.*)$/s.exec(block) || [];
      if (name) onEvent(name, parseJson(data));
    }
  }
  return "node not responding";
}
