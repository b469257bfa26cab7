// A job's state and history in each consumer group of its topic, and the buttons that cancel it or retry it now.
const jobTones = { running: "self", retrying: "warn", "dead-lettered": "bad", succeeded: "good", unknown: "warn" };
const jobBadge = name => badge(jobTones[name] ?? "soft", name);
const jobStatusUrl = id => withQuery("api/jobs/status", { id });
const jobStatusIntervalMs = 1500;
const isMessageId = text => /^[\da-f]{32}$/i.test(text ?? "");
const unrecordedError = "Not recorded: the member has crashed.";

/** Formats a .NET TimeSpan, such as "1.02:03:04.5". */
function callDuration(timeSpan) {
  const [, days = 0, hours, minutes, seconds] = /^(?:(\d+)\.)?(\d+):(\d+):([\d.]+)$/.exec(timeSpan);
  const ms = Math.round(1000 * (86_400 * days + 3600 * hours + 60 * minutes + Number(seconds)));
  return ms < 1000 ? ms + "\u00a0ms" : ms < 10_000 ? (ms / 1000).toFixed(1) + "\u00a0s" : duration(ms);
}

const jobGroupsView = status =>
  [note(status.note, "warn"), status.groups.map(group => jobGroupView(status, group))];

function jobGroupView({ id, topic }, job) {
  const { group, startedAt, nextAttemptAt, endedAt, deadLetterReason } = job;
  const facts = {
    Node: job.node, Attempt: job.attempt && number(job.attempt),
    Started: startedAt && `${dateAndTime(startedAt)} (${age(startedAt)} ago)`,
    "Next try": dueFact(nextAttemptAt),
    Ended: endedAt && dateAndTime(endedAt), Duration: job.duration && callDuration(job.duration),
    Reason: errorText(deadLetterReason),
    Queue: job.state === "dead-lettered" && link(urlOf("dead-letters", { group, topic }), "Show the dead letters"),
  };
  const failures = job.failures.map(({ attempt, node, at, error }) => h("li", {},
    h("div", { class: "soft" }, `Attempt ${number(attempt)} failed on ${node} at ${moment(at)}`),
    errorText(error ?? unrecordedError)));
  return h("section", { key: group, class: "job", "aria-label": "Job in " + group },
    h("div", { class: "tools" },
      h("h3", {}, link(groupUrl({ name: group, topic }), group), " ", jobBadge(job.state), " ",
        job.isCancellationRequested && badge("warn", "cancellation requested")),
      h("div", { class: "tools" }, jobButtons({ ...job, id }))),
    note(job.note, "warn"), factList(facts), failures.length > 0 && h("ol", {}, failures.reverse()));
}

/** The part of a message's panel that has its state. A topic without groups has none, and costs no request. */
function messageJobsView({ id, topic, key }) {
  if (!id || key || state.searchRefusal || !readGroups().some(group => group.topic === topic)) return null;
  const poller = panel.statusPoller ??= new Poller(jobStatusIntervalMs), status = poller.read(jobStatusUrl(id));
  return h("div", { key: "jobs" }, poller.notice, status && jobGroupsView(status));
}

function jobButtons({ id, group, state, hasEnded }, size) {
  const send = async verb => {
    const { outcome, description, unconfirmed } = await callApi("api/jobs/" + verb, { id, group });
    return outcome === "applied" && unconfirmed.length === 0 ? description : toned("warn", description);
  };
  const question = {
    title: `Cancel this job of ${group}?`, label: "Cancel the job", isDestructive: true,
    content: [h("code", {}, id), h("p", {}, "The job will not start again. A running handler is asked to stop.")],
  };
  return !hasEnded && state !== "dead-lettered" && [
    state === "retrying" && action("Retry now", () => perform(() => send("retry")), { class: size }),
    action(size ? "Cancel" : "Cancel job", () => confirmChange(question, () => send("cancel")), { class: size }),
  ];
}

/** Returns the route that has a job's payload. A postponed job can outlive its message in the log. */
function jobMessageUrl({ id, topic, dueAt, position, groups }) {
  if (dueAt) return withQuery("api/scheduled", { topic, id });
  return position === undefined && groups.some(job => job.startedAt || job.nextAttemptAt)
    ? withQuery("api/jobs", { topic, id }) : withQuery("api/history", { topic, id, position: position?.toString() });
}

const jobDetails = {
  title: "Job", intervalMs: jobStatusIntervalMs,
  url: ({ open: id }) => jobStatusUrl(id),
  pick: status => status,
  view(status) {
    const { id, topic, publishedAt: time, dueAt } = status;
    if (!topic) return [factList({ Id: id }), jobGroupsView(status)];
    // A message never changes, so the panel keeps the first copy that it finds.
    const poller = panel.messagePoller ??= new Poller(Infinity);
    const page = !panel.message && poller.read(jobMessageUrl(status));
    panel.message ||= page && (page.messages?.[0] ?? (page.scheduled ?? page.jobs)?.[0]?.message);
    const facts = { Due: dueFact(dueAt) };
    const jobs = h("div", { key: "jobs" }, jobGroupsView(status));
    return panel.message ? messageView({ time, ...panel.message, id, topic }, facts, { jobs }) : [
      factList({ Topic: topic, Time: time && dateAndTime(time), Id: id, ...facts }), jobs,
      poller.notice || note("This node does not have the job's payload."),
    ];
  },
};
