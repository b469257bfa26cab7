// Durable subscribers, in the order that the node reports: unhealthy subscribers first.
const ago = time => {
  const seconds = Math.max(0, Math.round((Date.now() - new Date(time)) / 1000));
  return seconds < 120 ? seconds + "\u00a0s"
    : seconds < 7200 ? Math.round(seconds / 60) + "\u00a0min"
    : Math.round(seconds / 3600) + "\u00a0h";
};

const isStuck = s => s.runningMs > 60000;

function showSubscribers(all) {
  const subscribers = all.filter(s => !isGroupOffset(s));
  byId("subscribers").hidden = subscribers.length === 0;
  replaceKeepingFocus(byId("named"), () => subscribers.map(s => {
    const tr = make("tr"), name = make("td", visible(s.subscriber), s.present ? "" : "soft");
    name.title = (s.present ? "" : "Not running. ") + (s.trouble ? "Failing: " + visible(s.trouble) : "");
    const queue = { subscription: s.subscriber, topic: s.topic }, dead = make("td", "", "number");
    if (s.setAside) dead.append(deadLetterButton(byId("named"), queue, number(s.setAside)));
    noteDeadLetterCount(queue, s.setAside);
    tr.append(name, make("td", visible(s.topic || "all topics"), "soft"), make("td", number(s.behind), "number"),
      make("td", s.oldest ? ago(s.oldest) : "", "number " + (isStuck(s) ? "slow" : "")), dead);
    return tr;
  }));
}
