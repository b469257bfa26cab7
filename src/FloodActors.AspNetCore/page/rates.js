// Charts of recent message rates. The node stores the history, so a newly opened dashboard shows it too.
const minutes = 5, sampleIntervalMs = 1900;
const rates = [
  ["New messages", s => s.received + s.published], ["Published", s => s.published],
  ["Sent to peers", s => s.forwarded], ["Duplicates", s => s.duplicates],
].map(([label, read]) => {
  const figure = make("figure"), caption = make("figcaption"), value = make("b", "–"), path = makeSvg("path", {});
  const svg = makeSvg("svg", {
    viewBox: "0 0 " + minutes * 60 + " 40", preserveAspectRatio: "none", role: "img",
    "aria-label": label + ", messages per second over the last " + minutes + " minutes",
  });
  svg.append(path);
  caption.append(make("span", label, "soft"), value);
  figure.append(caption, svg);
  byId("rates").append(figure);
  return { read, value, path, figure };
});

/** Counter samples, timestamped by the node's clock so that network delay does not distort the rates. */
let samples = [];
function addSample(at, stats) {
  // Overwrite the last sample until the sample before it is sampleIntervalMs old.
  if (samples.length > 1 && at - samples.at(-2).at < sampleIntervalMs) samples.pop();
  samples.push({ at, stats });
  while (samples[0].at < at - minutes * 60_000) samples.shift();
}

function showRates() {
  if (samples.length === 0) return;
  const now = samples.at(-1).at;
  for (const rate of rates) {
    const points = [];
    for (let i = 1; i < samples.length; i++) {
      const [from, to] = [samples[i - 1], samples[i]];
      const passed = Math.max(0.001, (to.at - from.at) / 1000);
      points.push([minutes * 60 - (now - to.at) / 1000,
        Math.max(0, (rate.read(to.stats) - rate.read(from.stats)) / passed)]);
    }
    const top = Math.max(1, ...points.map(([, v]) => v));
    rate.path.setAttribute("d",
      points.map(([x, v], i) => (i ? "L" : "M") + x.toFixed(1) + " " + (39 - 37 * v / top).toFixed(1)).join(""));
    rate.value.textContent = perSecond(points.length > 0 ? points.at(-1)[1] : 0) + "/s";
    rate.figure.title = "Peak: " + perSecond(points.length > 0 ? Math.max(...points.map(([, v]) => v)) : 0)
      + " per second in the last " + minutes + " minutes";
  }
}
