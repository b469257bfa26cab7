// The Scheduled page: the messages that wait for their due time, the soonest first.
const scheduledList = new PagedList("api/scheduled", "scheduled", 3000);
const dueText = time => new Date(time) > Date.now() ? "in " + duration(new Date(time) - Date.now())
  : toned("warn", age(time) + " ago");
const dueFact = time => time && [dateAndTime(time), " (", dueText(time), ")"];

function showScheduled() {
  byId("scheduled").querySelector("input").hidden = Boolean(state.searchRefusal);
  const problem = note(errorText(state.scheduleProblem), "bad");
  if (state.searchRefusal) {
    render(byId("scheduled-list"), problem, placeholder(state.searchRefusal));
    return;
  }
  const find = searchText(), page = scheduledList.read({}, { find });
  const columns = {
    ...typeColumn(scheduledList.rows.map(one => one.message)),
    Message: "whole", Topic: "name", Id: "id", "Due at": "date optional soft", Due: "time age",
    Actions: mayChange && "actions single",
  };
  const rows = scheduledList.rows.map(one => ({
    ...opensDetails({ open: one.id, in: one.topic }, one),
    cells: [
      typeCell(one.message),
      [preview(one.message), one.error && h("div", { class: "bad" }, clippedError(one.error))], clipped(one.topic),
      clipped(one.id), dateAndTime(one.dueAt), dueText(one.dueAt), cancelButton(one, "small"),
    ],
  }));
  render(byId("scheduled-list"), problem, scheduledList.view(table(columns, rows), {
    empty: find ? "No scheduled message matches." : "No messages are scheduled.", total: find ? null : page?.total,
  }));
}

const scheduledDetails = {
  title: "Scheduled message", intervalMs: 3000, missing: "This message is no longer scheduled.",
  url: ({ open: id, in: topic }) => withQuery("api/scheduled", { topic, id }),
  pick: response => response.scheduled[0],
  actions: cancelButton,
  view: ({ topic, id, dueAt, error, message }) => messageView({ ...message, topic, id }, {
    Due: dueFact(dueAt), "Last error": error && toned("bad", errorText(error)),
  }),
};

function cancelButton({ topic, id, dueAt }, size) {
  const question = {
    title: `Cancel ${id}?`, label: "Cancel the message", isDestructive: true,
    content: `The message is due on ${dateAndTime(dueAt)}, and will not be published to ${topic}.`,
  };
  const cancel = async () => (await callApi("api/scheduled/cancel", { topic, id })).cancelled ? `Cancelled ${id}.`
    : toned("warn", `${id} was no longer waiting: it had already been published or cancelled.`);
  return action(size ? "Cancel" : "Cancel message", () => confirmChange(question, cancel),
    { class: size, "aria-label": "Cancel message " + id });
}
