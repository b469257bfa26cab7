// The Recurring page: each recurring job with its schedule, its next run and its last run, or one job's runs.
const recurringList = new PagedList("api/recurring", "jobs", 1500), troubledJobPoller = new Poller(3000);
const runList = new PagedList("api/recurring/runs", "runs", 5000);
const resultTones = { succeeded: "good", running: "good", failed: "bad", interrupted: "bad", cancelled: "soft" };

/** Returns the jobs that have failed or have missed a run. */
const readTroubledJobs = () => troubledJobPoller.read("api/recurring?problems=true")?.jobs ?? [];

/** Returns the dead-letter queues that need attention. That of a recurring job does not after a later success. */
const readTroubledQueues = () => readQueues().filter(queue => queue.selector.topic !== "flood-recurring." + queue.name
  || !groupOfQueue(queue)?.members.length || readTroubledJobs().some(job => job.name === queue.name));

function showRecurring() {
  const { job } = route.parameters;
  byId("recurring").querySelector("input").hidden = Boolean(job);
  render(byId("recurring-list"), job ? runListView(job) : recurringListView());
}

function recurringListView() {
  const find = searchText(), page = recurringList.read({}, { find });
  const columns = {
    Job: "wrap whole", Schedule: "wrap labelled", "Next run": "wrap labelled", "Last run": "wrap labelled",
    Actions: mayChange && "actions",
  };
  const rows = recurringList.rows.map(job => ({
    key: job.name,
    cells: [
      [link(groupUrl(job), h("b", {}, job.name)), h("div", { class: "bad" }, errorText(job.problem)), removalHint(job)],
      scheduleText(job), nextRunText(job), lastRunText(job),
      job.instances > 0 && [triggerButton(job), pauseButton(job, { size: "small" })],
    ],
  }));
  return recurringList.view(table(columns, rows), {
    empty: find ? "No recurring job matches." : "There are no recurring jobs.", total: page?.total,
  });
}

function runListView(job) {
  const heading = h("div", { key: "heading", class: "tools" },
    h("h3", {}, "Runs of " + job), link(urlOf("recurring"), "← All recurring jobs"));
  if (state.searchRefusal) return [heading, placeholder(state.searchRefusal)];
  const page = runList.read({ job }, {});
  const columns = { Due: "date lead", Result: "whole wrap", Node: "name labelled", Duration: "number labelled" };
  const rows = runList.rows.map(({ id, dueAt, status }) => ({
    ...opensDetails({ open: id }),
    cells: [
      h("button", { class: "preview plain", "aria-haspopup": "dialog" }, dueAt ? dateAndTime(dueAt) : "unknown"),
      [jobBadge(status.state), h("div", {}, clippedError(runErrorOf(status)))], clipped(status.node),
      status.duration ? callDuration(status.duration) : status.startedAt && age(status.startedAt),
    ],
  }));
  return [heading, runList.view(table(columns, rows), {
    empty: "This node retains no run of the job.",
    remark: page?.source === "memory" && "this node has no store, and knows only the latest runs",
  })];
}

/** The errors of a run that has succeeded in the end are only in its panel. */
const runErrorOf = ({ state, note, deadLetterReason, failures }) =>
  note ?? deadLetterReason ?? (state !== "succeeded" && failures.at(-1)?.error);

const removalHint = ({ name, topic, instances }) => instances === 0 && h("div", { class: "soft" },
  "If the job has been removed: ", h("code", {}, `flood delete-group ${name} --topic ${topic}`));

function scheduleText({ registered, override, changePending }) {
  const { cron, timeZone } = override ?? registered, remark = (...text) => h("div", { class: "soft" }, ...text);
  return [
    h("code", {}, cron), override && [" ", badge("soft", "override")], remark(timeZone),
    override && remark("In the code: ", h("code", {}, registered.cron), ` (${registered.timeZone})`),
    override && remark("Overridden " + moment(override.since)),
    changePending && h("div", { class: "warn" }, "No instance has applied the latest change yet."),
  ];
}

const nextRunText = ({ instances, pause, nextRun }) => instances === 0 ? badge("soft", "no instance")
  : pause ? [badge("warn", "paused"), h("div", { class: "soft" }, pausePeriod(pause))]
  : !nextRun ? badge("soft", "manual only")
  : [dueText(nextRun), h("div", { class: "soft" }, moment(nextRun))];

const lastRunText = ({ name, lastRun: run }) => !run ? toned("soft", "never") : [
  badge(resultTones[run.result] ?? "warn", run.result),
  h("div", { class: "soft" }, `${moment(run.startedAt)} on ${run.node}`),
  !state.searchRefusal && h("a", { href: urlOf("recurring", { job: name }), "aria-label": "All runs of " + name },
    "All runs"),
];

function triggerButton({ name, pause }) {
  const question = {
    title: `Run ${name} now?`, label: "Run now", content: "The run is in addition to those of the job's schedule.",
  };
  const trigger = async () => {
    await callApi("api/recurring/trigger", { job: name });
    return `Started ${name}.`;
  };
  return !pause
    && action("Run now", () => confirmChange(question, trigger), { class: "small", "aria-label": `Run ${name} now` });
}
