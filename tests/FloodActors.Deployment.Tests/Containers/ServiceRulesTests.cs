namespace FloodActors.Deployments;

/// <summary>Shows that each of the <see cref="ServiceRules"/> can fail.</summary>
public sealed class ServiceRulesTests
{
    /// <summary>Replays a history of the replicas a, b and c, which starts last, and of x in another flood.</summary>
    [Theory]
    [InlineData("a ready, b ready, a unready", null)]
    [InlineData("a ready, a unready, b ready", "No replica was ready")]
    [InlineData("a ready, a exits, b ready", "No replica was ready")]
    [InlineData("a ready, a fails, a exits, b ready", null)]
    [InlineData("a singleton started, a singleton stopped, b singleton started", null)]
    [InlineData("a singleton started, a exits, b singleton started", null)]
    [InlineData("a singleton started, b singleton started, a singleton stopped", "a and b both ran")]
    [InlineData("a singleton started, a fails, b singleton started, a singleton stopped, a recovers", null)]
    [InlineData("a singleton started, a fails, b singleton started, a recovers", "a and b both ran")]
    [InlineData("b published jobs shop 1 digest, a handled jobs shop 1 digest False", null)]
    [InlineData("x published jobs shop 1 digest, a handled jobs shop 1 digest False", "from another flood")]
    [InlineData("a keys x", "from another flood")]
    [InlineData("a ready, c keys a", null)]
    [InlineData("a ready, c keys", "without the key a")]
    public void Replicas_are_judged_together(string history, string? problem)
    {
        var (ledger, other) = Replay(history);
        AssertFinds(problem, ServiceRules.FindViolations(ledger, other));
    }

    [Theory]
    [InlineData("b exits", null)]
    [InlineData("b health isolated", "b is not ready: isolated")]
    [InlineData("b ready, b published news b 1 digest", "a is not linked with b")]
    [InlineData("b ready, b published news b 1 digest, a handled news b 1 digest False", null)]
    public void Running_replicas_must_be_ready_and_linked(string history, string? problem)
    {
        var (ledger, _) = Replay(
            $"c exits, a ready, a published news a 1 digest, b handled news a 1 digest False, {history}");
        AssertFinds(problem, ledger.FindStalls(since: 0));
    }

    [Theory]
    [InlineData("a sent b a 1, b received a 1", null)]
    [InlineData("a sent b a 1, a sent c a 1, c received a 1", "The actor of b")]
    public void Actor_messages_must_reach_their_recipient(string history, string? problem) =>
        AssertFinds(problem, Replay(history).Service.FindMissingActorMessages(sentBefore: long.MaxValue));

    private static (Ledger Service, Ledger Other) Replay(string history)
    {
        var subscribers = ReplicaApplication.SubscribersOf(hasStore: true);
        var (ledger, other) = (new Ledger(), new Ledger());
        var runs = "abcx".ToDictionary(name => name, name =>
            new NodeRun(name, $"{name}", subscribers) { StartedAt = name == 'c' ? 100 : 0 });
        foreach (var (name, run) in runs) (name == 'x' ? other : ledger).Runs.Add(run);

        foreach (var (at, step) in history.Split(", ").Index())
        {
            switch (step[2..])
            {
                case "exits": runs[step[0]].RecordExit(at); break;
                case "fails": ledger.Failures.Add(new Period(at)); break;
                case "recovers": ledger.Failures[^1].To = at; break;
                case var line: runs[step[0]].Record($"@ {at} {line}"); break;
            }
        }
        return (ledger, other);
    }

    private static void AssertFinds(string? problem, IEnumerable<string> found)
    {
        if (problem is null) Assert.Empty(found);
        else Assert.Contains(problem, Assert.Single(found));
    }
}
