// The Jobs page: the jobs of all consumer groups that are running, the oldest first, and then those that wait for
// another attempt, the soonest first. A search for an id also finds a job in any other state.
const jobList = new PagedList("api/jobs", "jobs", 3000), pastedJobPoller = new Poller(jobStatusIntervalMs);
const unreadableMessage = { payload: "(the message cannot be read)" };

function showJobs() {
  byId("jobs").querySelector("input").hidden = Boolean(state.searchRefusal);
  const find = searchText();
  render(byId("job-list"), state.searchRefusal ? placeholder(state.searchRefusal)
    : isMessageId(find) ? pastedJobView(find) : jobListView(find));
}

/** A trace id looks like a job's id, so the list is searched if no job has the id. */
function pastedJobView(id) {
  const url = jobStatusUrl(id), response = pastedJobPoller.read(url);
  const status = pastedJobPoller.dataUrl === url && response;
  if (!status) return pastedJobPoller.error ? failureNote(pastedJobPoller.error) : placeholder("Loading…");
  if (!status.topic) return jobListView(id, status.note);
  const { onclick } = opensDetails({ open: status.id }, status);
  return [pastedJobPoller.notice, h("div", { key: "pasted", id: "pasted-job", class: "scroll" },
    factList({
      Topic: status.topic, Time: status.publishedAt && dateAndTime(status.publishedAt), Due: dueFact(status.dueAt),
      Message: h("div", { onclick }, h("button", { class: "preview plain", "aria-haspopup": "dialog" }, "Show")),
    }),
    jobGroupsView(status))];
}

function jobListView(find, notFound) {
  const page = jobList.read({}, { find }), omissions = page?.incomplete ?? [];
  const columns = {
    Group: "name", ...typeColumn(jobList.rows.map(job => job.message)), Message: "whole", State: "whole wrap",
    Attempts: "number labelled", Actions: mayChange && "actions wide",
  };
  const rows = jobList.rows.map(job => ({
    ...opensDetails({ open: job.id, of: job.group }),
    cells: [
      clipped(job.group), typeCell(job.message), preview(job.message ?? unreadableMessage), jobStateCell(job),
      number(job.attempts), jobButtons(job, "small"),
    ],
  }));
  const empty = notFound ?? (find ? "No running or retrying job matches."
    : omissions.length > 0 ? "No job was found." : "No job is running or between attempts.");
  return [
    h("div", { id: "omissions" }, omissions.map(text => note(text, "warn"))),
    jobList.view(table(columns, rows), { empty, total: find ? null : page?.total }),
  ];
}

const jobStateCell = ({ state, postponed, node, startedAt, nextAttemptAt, error }) => [
  postponed ? badge("soft", "postponed") : jobBadge(state), " ",
  h("span", { title: dateAndTime(startedAt ?? nextAttemptAt) },
    startedAt ? `for ${age(startedAt)} on ${node}` : [`on ${node}, next try `, dueText(nextAttemptAt)]),
  h("div", {}, clippedError(error ?? (!postponed && !startedAt && unrecordedError))),
];
