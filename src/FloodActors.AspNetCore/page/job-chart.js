// The overview's chart of handled and failed jobs.
const jobSeries = [["Handled", "good", sample => sample.handled], ["Failed", "bad", sample => sample.failed]];

/** Other nodes report their counts in steps, so a rate is an average over the same time as a group's rate. */
const jobRateWindowMs = 10_000;

function jobChart() {
  const series = jobSeries.map(([label, tone, read]) => ({
    label, tone, points: ratePoints(read, jobRateWindowMs),
    total: samples.length > 0 ? read(samples.at(-1)) - read(samples[0]) : 0,
  }));
  const peak = peakOf(series.flatMap(one => one.points)), span = duration(chartSpanMs());
  const step = 2 * 10 ** Math.floor(Math.log10(Math.max(1, peak / 2))), top = step * Math.ceil(peak / step || 1);
  return h("section", { key: "chart", id: "job-chart", class: "card", "aria-label": "Jobs" },
    h("div", { class: "tools" }, h("h3", {}, "Jobs"), series.map(({ label, tone, points, total }) => h("p", {},
      toned("dot " + tone, label), " ", h("b", {}, connectionProblem ? "–" : perSecond(points.at(-1)?.rate ?? 0)), " ",
      h("small", { class: "soft" }, `${number(total)} in ${span}`)))),
    h("div", { class: "plot soft", "aria-hidden": true },
      h("div", { class: "y-axis" }, [top, top / 2, 0].map(rate => h("small", {}, number(rate) + "/s"))),
      chart(top, series),
      h("div", { class: "x-axis" }, h("small", {}, span + " ago"), h("small", {}, "now"))));
}
