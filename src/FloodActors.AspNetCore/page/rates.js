// Message rates. The node stores their history, so a newly opened dashboard shows it too.
const chartSeconds = 300, sampleIntervalMs = 1900, maxShownPublishers = 12;
const rates = {
  "New messages": stats => stats.received + stats.published, Published: stats => stats.published,
  "Sent to peers": stats => stats.forwarded, Duplicates: stats => stats.duplicates,
};

/** Counter samples, timestamped by the node's clock so that network delay does not distort the rates. */
let samples = [];

function addSample(sample) {
  // Overwrite the last sample until the sample before it is sampleIntervalMs old.
  if (samples.length > 1 && sample.at - samples.at(-2).at < sampleIntervalMs) samples.pop();
  samples.push(sample);
  while (samples[0].at < sample.at - chartSeconds * 1000) samples.shift();
}

const rateBetween = (from, to, read) => Math.max(0, read(to) - read(from)) * 1000 / Math.max(1, to.at - from.at);
const currentRate = read => samples.length > 1 ? rateBetween(samples.at(-2), samples.at(-1), read) : 0;

/** Each point's rate is the average over `windowMs`, or over the time since the previous sample if that is longer. */
const ratePoints = (read, windowMs = 0) => samples.slice(1).map((to, i) => ({
  at: to.at, rate: rateBetween(samples.find((from, j) => j === i || to.at - from.at <= windowMs), to, read),
}));
const peakOf = points => Math.max(0, ...points.map(point => point.rate));

/** A chart spans the available history, from half a minute up to `chartSeconds`. */
const chartSpanMs = () => Math.max(30_000, samples.length > 1 ? samples.at(-1).at - samples[1].at : 0);

/** Draws each series' `points` in its `tone`, on a scale from zero to the rate `top`. */
function chart(top, series) {
  const x = point => (100 - 100 * (samples.at(-1).at - point.at) / chartSpanMs()).toFixed(2);
  return h("svg", { class: "chart", viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": true },
    series.map(({ tone, points }) => {
      const line = "M" + points.map(point => `${x(point)} ${(99 - 98 * point.rate / top).toFixed(1)}`).join("L");
      return points.length > 0 && h("g", { class: tone },
        h("path", { d: line }), h("path", { class: "area", d: `${line}V100H${x(points[0])}` }));
    }));
}

function rateChart([label, read]) {
  const points = ratePoints(read), peak = peakOf(points);
  return h("figure", { class: "card" },
    h("figcaption", {}, toned("soft", label), h("b", {}, connectionProblem ? "–" : perSecond(currentRate(read))),
      h("small", { class: "soft" }, `peak ${perSecond(peak)} in ${duration(chartSpanMs())}`)),
    chart(peak || 1, [{ tone: "self", points }]));
}

/** The history has no publishers, so their rates need two samples from this connection. */
function publisherTable() {
  const names = samples.at(-2)?.publishers ? [...samples.at(-1).publishers.keys()] : [];
  const active = names.map(name => ({ name, rate: currentRate(sample => sample.publishers.get(name) ?? 0) }))
    .filter(({ rate }) => rate > 0).sort((a, b) => b.rate - a.rate).slice(0, maxShownPublishers);
  return table({ Publisher: "", Rate: "number" }, active.map(one => ({ cells: [one.name, perSecond(one.rate)] })));
}
