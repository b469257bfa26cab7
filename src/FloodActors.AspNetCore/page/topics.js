// The Topics page: each topic with its subscribers on this node.
const topicPoller = new Poller(1500);
const topicProblems = { "no-subscriber": "no subscriber on this node", "no-messages": "no messages" };

const subscribedFirst = topics => topics.toSorted((a, b) => !a.subscriberCount - !b.subscriberCount);
const isPublishable = ({ topic }) => topic !== null && !topic.split(".").some(word => word === "*" || word === ">");

/** Once the node has run out of counters, a topic without a counter may have had any number of messages. */
const isCounted = (topic, view) => topic.messages > 0 || view.untracked === 0;
const messageCount = (topic, view) => isCounted(topic, view) ? number(topic.messages) : toned("soft", "not counted");

function showTopics() {
  const { find } = route.parameters, view = topicPoller.read(withQuery("api/topics", { find: find?.trim() }));
  const columns = {
    "Topic and subscribers": "wrap", Messages: "number messages", Rate: "number optional",
    Last: "number optional soft", Handled: "number", Failed: "number", Waiting: "number",
  };
  render(byId("topic-list"), topicPoller.notice, view && [
    omissionNote(view.topics.length, view.total, "topic"),
    view.untracked && note(`Too many topics: ${count(view.untracked, "message")} not counted.`, "warn"),
    table(columns, subscribedFirst(view.topics).flatMap(topic => [topicRow(topic, view), ...subscriberRows(topic)]))
      || placeholder(find ? "No topic matches." : "No topics yet."),
  ]);
}

function topicRow(topic, view) {
  const name = h("b", {}, topic.topic ?? "(no topic)");
  const title = [
    isPublishable(topic) ? link(urlOf("messages", { topic: topic.topic }), name) : name, " ",
    topic.problem && isCounted(topic, view) && badge("warn", topicProblems[topic.problem]),
    topic.patterns.length > 0 && toned("soft", " matches " + topic.patterns.join(", ")),
  ];
  const activity = topic.last ? [perSecond(topic.rate), age(topic.last) + " ago"] : ["", ""];
  return { key: topic.topic, cells: [title, messageCount(topic, view), ...activity, "", "", ""] };
}

function subscriberRows({ topic, subscribers, subscriberCount }) {
  const rows = subscribers.map(({ name, kind, handled, failed, waiting, passedOver }) => [
    [
      toned(handled + failed + waiting ? "" : "warn", name), " ",
      toned("soft", kind, topic === null && ", all topics", passedOver > 0 && `, ${number(passedOver)} passed over`),
    ],
    "", "", "", number(handled), toned(failed ? "bad" : "", number(failed)), number(waiting),
  ]);
  const omitted = subscriberCount - subscribers.length;
  if (omitted) rows.push([toned("soft", "and " + count(omitted, "further subscriber"))]);
  return rows.map(cells => ({ class: "child", cells }));
}
