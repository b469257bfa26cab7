// An operator's pause of a consumer group or singleton task.
const pauseDurations = {
  "": "Until it is resumed", "5m": "5 minutes", "15m": "15 minutes", "30m": "30 minutes", "1h": "1 hour",
  "4h": "4 hours", "12h": "12 hours", "24h": "24 hours",
};

const pausePeriod = ({ since, until }) => `since ${moment(since)}, until ${until ? moment(until) : "it is resumed"}`;
const pauseText = pause => pause && `Paused by an operator ${pausePeriod(pause)}.`;

/** Names the members that have not followed a pause yet. */
function unpausedText(group) {
  const working = group?.pause ? group.members.filter(member => member.state === "active") : [];
  return working.length > 0 && `Still working: ${working.map(member => member.node).join(", ")}.`;
}

function pauseButton(group, { size, suffix = "" }) {
  const label = group.pause ? "Resume" : "Pause";
  return action(label + suffix, () => group.pause ? perform(() => changePause(group, "resume")) : confirmPause(group),
    { key: "pause", class: size, "aria-label": `${label}${suffix} ${group.name}` });
}

function confirmPause(group) {
  const content = [
    h("p", {}, group.topic === null ? "The task is cancelled, and no node runs it during the pause."
      : "Running jobs finish, and no member starts another. New messages wait, and no attempt is used up."),
    h("label", { class: "field" }, "Duration", h("select", { name: "duration" },
      Object.entries(pauseDurations).map(([value, text]) => h("option", { value }, text)))),
  ];
  confirmChange({ title: `Pause ${group.name}?`, content, label: "Pause" },
    ({ duration }) => changePause(group, "pause", duration || undefined));
}

async function changePause({ name, topic }, verb, duration) {
  // The empty topic names a singleton task.
  const { unconfirmed } = await callApi("api/groups/" + verb, { group: name, topic: topic ?? "", duration });
  return [
    `${verb === "pause" ? "Paused" : "Resumed"} ${name}. `,
    unconfirmed.length > 0 && toned("warn", `These members have not confirmed it yet: ${unconfirmed.join(", ")}.`),
  ];
}
