namespace FloodActors.Deployments;

/// <summary>Shows that each rule of the ledger can fail.</summary>
public sealed class LedgerTests
{
    [Theory]
    [InlineData("1 2 3", null)]
    [InlineData("1 3", "did not handle 1 of shop (2 to 2)")]
    [InlineData("1 restart 3", "did not handle 1 of shop (2 to 2)")]
    [InlineData("1 2 restart 2 3", "repeated 1 of shop")]
    [InlineData("1 2 kill 2 3", null)]
    [InlineData("1 restart notice 2 3", "has no cause")]
    [InlineData("1 2altered 3", "1 of shop (2 to 2) with another topic, body or headers")]
    [InlineData("1 retire", null)]
    [InlineData("2 retire", "did not handle 1 of shop (1 to 1)")]
    [InlineData("1 kill 3", null)]
    [InlineData("2 kill 3", "did not handle 1 of shop (1 to 1)")]
    [InlineData("1 2 2 3", "twice")]
    [InlineData("1 3 2", "out of order")]
    [InlineData("1 3 2late", null)]
    [InlineData("1 2 3 notice", "has no cause")]
    [InlineData("overload 1 3", "did not handle")]
    [InlineData("overload 1 3 notice", null)]
    public void Plain_subscriber_is_judged_across_its_runs(string history, string? problem) =>
        AssertVerdict(SubscriberOf(Consumption.Plain), history, problem);

    [Theory]
    [InlineData("1 kill 3", "did not handle")]
    [InlineData("1 2 kill 2 3", null)]
    [InlineData("1 2 restart 2 3", "repeated 1 of shop")]
    public void Durable_subscriber_loses_nothing_and_repeats_only_after_a_kill(string history, string? problem) =>
        AssertVerdict(SubscriberOf(Consumption.Durable), history, problem);

    [Theory]
    [InlineData("1 2 restart 2 3", "repeated 1 of shop")]
    [InlineData("failure 1 2 kill 2 3", null)]
    [InlineData("failure 1 2 3 4 kill 4", null)]
    [InlineData("1 2 3 4 restart 4", "repeated 1 of shop")]
    public void Group_repeats_a_message_only_during_a_failure(string history, string? problem) =>
        AssertVerdict(SubscriberOf(Consumption.Group), history, problem);

    [Theory]
    [InlineData("1 restart notice 3", null)]
    [InlineData("1 restart 3", "did not handle")]
    [InlineData("1 restart warning 3", "did not handle")]
    [InlineData("1 3 restart notice", "did not handle")]
    [InlineData("1 2 3 notice", "has no cause")]
    public void Late_subscriber_resumes_or_gets_a_notice(string history, string? problem) =>
        AssertVerdict(SubscriberOf(Consumption.Plain) with { MayBeTold = true }, history, problem);

    [Theory]
    [InlineData("1 warning restart 3", null)]
    [InlineData("1 restart 3", "did not handle")]
    public void Form_without_notices_resumes_or_causes_a_warning(string history, string? problem) => AssertVerdict(
        SubscriberOf(Consumption.Plain) with
        {
            MayBeTold = true, Form = ReceivingForms.Actor with { Traits = Traits.WarningOnly },
        },
        history, problem);

    [Theory]
    [InlineData("CreateTextStream", "1 2 restart 1 2 3", null)]
    [InlineData("CreateTextStream", "1 restart 3", "did not handle")]
    [InlineData("CreateTextStream", "1 restart warning 3", "did not handle")]
    [InlineData("CreateTextStream", "1 restart stream-warning 3", null)]
    [InlineData("CreateTextStream", "1 3 stream-warning", "did not handle")]
    [InlineData("CreateTextStream", "1 restart peer-warning 3", "did not handle")]
    [InlineData("CreateTextStream", "overload 1 3 peer-warning", null)]
    [InlineData("CreateTextStream", "1 2 2 3", "twice")]
    [InlineData("CreateTextStream", "1 3 2", "out of order")]
    [InlineData("CreateTextStream", "overload 1 3 2", null)]
    [InlineData("HTTP", "1 restart 1 3", "did not handle")]
    [InlineData("HTTP", "1 restart notice 1 3", null)]
    [InlineData("SignalR", "1 2", "did not handle")]
    [InlineData("SignalR", "1 stopping restart", null)]
    [InlineData("SignalR", "1 3 stopping restart", "did not handle")]
    [InlineData("SignalR", "1 2 3 stopping restart 3", "repeated 1 of shop")]
    [InlineData("SignalR", "overload 1 3 warning", "did not handle")]
    [InlineData("SignalR", "overload 1 3 hub-warning", null)]
    [InlineData("WithFloodInvalidation", "overload 1 3 hub-warning", "did not handle")]
    [InlineData("Publish", "overload 1 3 notice", null)]
    [InlineData("Publish", "1 3 2", "out of order")]
    public void Gateway_is_held_to_its_own_promise(string gateway, string history, string? problem) => AssertVerdict(
        Workload.SubscriberOf(Gateways.All.Single(one => one.Name == gateway), "main", Order.Topic, default),
        history, problem);

    [Theory]
    [InlineData("1 2 restart 2 3", null)]
    [InlineData("1 2 restart 1 2 3", "repeated 2 of shop")]
    public void Repeats_after_a_graceful_restart_are_counted(string history, string? problem) =>
        AssertVerdict(SubscriberOf(Consumption.Plain) with { MaxRepeats = 1 }, history, problem);

    [Theory]
    [InlineData(true, "stopping 1 2 restart 2 3", null)]
    [InlineData(true, "1 2 restart 2 3", "repeated 1 of shop")]
    [InlineData(false, "stopping 1 2 restart 2 3", "repeated 1 of shop")]
    public void Calls_during_a_stop_may_repeat_only_if_nothing_ends_them(bool runs, string history, string? problem) =>
        AssertVerdict(SubscriberOf(Consumption.Plain) with { RunsDuringLeave = runs }, history, problem);

    [Fact]
    public void Loop_that_subscribes_after_the_catch_up_runs_during_the_leave()
    {
        var scenario = Scenario.Draw(5298);
        Flow late = new("late", SendingForm.Publish, ReceivingForms.Enumeration, StartTime.AfterSync, Neighbour.None);
        var loop = (scenario.Workload with { Flows = [late] }).SubscribersOf(scenario.Deployment, node: 2)
            .First(one => one.Start == StartTime.AfterSync)
            with { Name = "main", Topic = Order.Topic };

        AssertVerdict(loop, "stopping 1 2 restart 2 3", problem: null);
        AssertVerdict(loop, "1 2 restart 2 3", "repeated 1 of shop");
    }

    [Fact]
    public void Digest_covers_the_body_and_each_header()
    {
        var body = new OrderBody("orders", "shop", 1, "note");
        Dictionary<string, string>[] headers = [[], new() { ["a"] = "b" }, new() { ["a"] = "" }, new() { ["ab"] = "" }];

        Assert.Distinct(headers.Select(body.Digest).Append((body with { Note = "" }).Digest(headers[0])));
    }

    [Fact]
    public void Reply_must_not_precede_its_request()
    {
        var (ledger, main) = (new Ledger(), SubscriberOf(Consumption.Plain));
        var (server, observer) = (new NodeRun(0, "server", [main]), new NodeRun(1, "observer", [main]));
        ledger.Runs.AddRange(server, observer);
        observer.Record("@ 1 subscribed main");
        observer.Record("@ 2 published orders request 1 digest");
        server.Record("@ 3 handled main request 1 digest False");
        server.Record("@ 4 published orders reply 1 digest");
        observer.Record("@ 5 handled main reply 1 digest False");
        observer.Record("@ 6 handled main request 1 digest False");

        Assert.Contains("1 of request (1 to 1) after", Assert.Single(ledger.FindViolations()));
    }

    private static Subscriber SubscriberOf(Consumption consumption) =>
        new("main", Order.Topic, ReceivingForms.Of(HandlerKind.Lambda, consumption), StartTime.BeforeHost);

    /// <summary>
    /// Publishes three orders, begins a fourth, and replays one node's history, in which a number is a handler call.
    /// </summary>
    private static void AssertVerdict(Subscriber subscriber, string history, string? problem)
    {
        var ledger = new Ledger();
        ledger.Runs.AddRange(new NodeRun(Deployment.JobNode, "job", []), new NodeRun(0, "first", [subscriber]));
        ledger.Runs[1].Record("@ 1 subscribed main");
        for (var number = 1; number <= 4; number++) ledger.Runs[0].Record($"@ 2 publishing shop {number}");
        for (var number = 1; number <= 3; number++) ledger.Runs[0].Record($"@ 2 published orders shop {number} intact");

        foreach (var step in history.Split(' '))
        {
            var run = ledger.Runs[^1];
            if (step == "kill") run.Kill = (0, 3);
            switch (step)
            {
                case "kill" or "restart":
                    ledger.Runs.Add(new NodeRun(0, "second", [subscriber]));
                    ledger.Runs[^1].Record("@ 3 subscribed main");
                    break;
                case "stopping": run.Record("@ 2 stopping"); break;
                case "retire": run.RetiredAfter = 0; break;
                case "warning": run.Record("warn: The subscription may have missed messages"); break;
                case "stream-warning": run.Record("warn: The stream 'main' may have missed messages"); break;
                case "peer-warning": run.Record("warn: A peer was disconnected or is too slow"); break;
                case "hub-warning": run.Record("warn: This server's clients may have missed messages"); break;
                case "2altered": run.Record("@ 3 handled main shop 2 altered False"); break;
                case "overload": ledger.Overloads.Add(new Period(From: 0)); break;
                case "failure": ledger.Failures.Add(new Period(From: 0)); break;
                case "notice": run.Record("@ 3 notice main MessagesMissed"); break;
                default: run.Record($"@ 3 handled main shop {step[0]} intact {step.EndsWith("late")}"); break;
            }
        }

        var problems = ledger.FindMissing(publishedBefore: 4).Concat(ledger.FindViolations());
        if (problem is null) Assert.Empty(problems);
        else Assert.Contains(problem, Assert.Single(problems));
    }
}
