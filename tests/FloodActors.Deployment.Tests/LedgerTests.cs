namespace FloodActors.Deployments;

/// <summary>Shows that each rule of the ledger can fail.</summary>
public sealed class LedgerTests
{
    [Theory]
    [InlineData("1 2 3", null)]
    [InlineData("1 3", "did not handle 1 of shop (2 to 2)")]
    [InlineData("1 restart 3", "did not handle 1 of shop (2 to 2)")]
    [InlineData("1 2 restart 2 3", null)]
    [InlineData("1 kill 3", null)]
    [InlineData("2 kill 3", "did not handle 1 of shop (1 to 1)")]
    [InlineData("1 2 2 3", "twice")]
    [InlineData("1 3 2", "out of order")]
    [InlineData("1 3 2late", null)]
    [InlineData("1 2 3 notice", "has no cause")]
    [InlineData("overload 1 3", "did not handle")]
    [InlineData("overload 1 3 notice", null)]
    public void Plain_subscriber_is_judged_across_its_runs(string history, string? problem) =>
        AssertVerdict(Consumption.Plain, history, problem);

    [Theory]
    [InlineData("1 kill 3", "did not handle")]
    [InlineData("1 2 kill 2 3", null)]
    [InlineData("1 2 restart 2 3", "repeated 1 of shop")]
    public void Durable_subscriber_loses_nothing_and_repeats_only_after_a_kill(string history, string? problem) =>
        AssertVerdict(Consumption.Durable, history, problem);

    [Theory]
    [InlineData("1 2 restart 2 3", "repeated 1 of shop")]
    [InlineData("failure 1 2 kill 2 3", null)]
    public void Group_repeats_a_message_only_during_a_failure(string history, string? problem) =>
        AssertVerdict(Consumption.Group, history, problem);

    [Fact]
    public void Reply_must_not_precede_its_request()
    {
        var ledger = new Ledger(Scenario.Draw(1).Deployment with { Consumption = Consumption.Plain });
        var (server, observer) = (new NodeRun(0, "server"), new NodeRun(1, "observer"));
        ledger.Runs.AddRange(server, observer);
        observer.Record("@ 1 subscribed");
        observer.Record("@ 2 published request 1");
        server.Record("@ 3 handled request 1 False");
        server.Record("@ 4 published reply 1");
        observer.Record("@ 5 handled reply 1 False");
        observer.Record("@ 6 handled request 1 False");

        Assert.Contains("1 of request (1 to 1) after", Assert.Single(ledger.FindViolations()));
    }

    /// <summary>Publishes three orders, and replays one node's history, in which a number is a handler call.</summary>
    private static void AssertVerdict(Consumption consumption, string history, string? problem)
    {
        var ledger = new Ledger(
            Scenario.Draw(1).Deployment with { Consumption = consumption, Stores = StorePlacement.AllNodes });
        ledger.Runs.AddRange(new NodeRun(Deployment.JobNode, "job"), new NodeRun(0, "first"));
        ledger.Runs[1].Record("@ 1 subscribed");
        for (var number = 1; number <= 3; number++) ledger.Runs[0].Record($"@ 2 published shop {number}");

        foreach (var step in history.Split(' '))
        {
            var run = ledger.Runs[^1];
            if (step == "kill") run.Kill = (0, 3);
            switch (step)
            {
                case "kill" or "restart": ledger.Runs.Add(new NodeRun(0, "second")); break;
                case "overload": ledger.Overloads.Add(new Period(From: 0)); break;
                case "failure": ledger.Failures.Add(new Period(From: 0)); break;
                case "notice": run.Record("@ 3 notice MessagesMissed"); break;
                default: run.Record($"@ 3 handled shop {step[0]} {step.EndsWith("late")}"); break;
            }
        }

        var problems = ledger.FindMissing(publishedBefore: 4).Concat(ledger.FindViolations());
        if (problem is null) Assert.Empty(problems);
        else Assert.Contains(problem, Assert.Single(problems));
    }
}
