// The header's summary. It is green only if nothing needs attention.
function showSummary({ peers, stats, subscribers = [] }) {
  const durable = subscribers.filter(s => !isGroupOffset(s));
  const deadLetters = [...groups.map(g => g.deadLetters), ...durable.map(s => s.setAside)].reduce((a, b) => a + b, 0);
  const away = peers.filter(p => p.health === "away").length, slow = peers.filter(p => p.health === "slow").length;
  const links = peers.length === 0 ? "no peers yet"
    : count(stats.peers, "link") + (away ? ", " + away + " disconnected" : "") + (slow ? ", " + slow + " lagging" : "");
  const problems = [
    [deadLetters, "dead letter"], [groups.filter(g => !g.healthy).length, "unhealthy group"],
    [durable.filter(s => s.trouble || isStuck(s)).length, "blocked subscription"],
  ].filter(([n]) => n > 0).map(([n, what]) => count(n, what));
  if (stats.store?.failure) problems.push("store failing");
  showStatus([links, ...problems].join(" · "), away || problems.length ? "bad"
    : slow ? "slow" : peers.length ? "good" : "");
}
