namespace FloodActors.Groups.Tests;

public sealed class HandlerOverloadTests
{
    /// <summary>The backlog, and also a full mailbox, take much longer than the timeout.</summary>
    [Theory]
    [InlineData(0.8, false), InlineData(1.3, false), InlineData(10, false)]
    [InlineData(0.8, true), InlineData(1.3, true), InlineData(10, true)]
    public void Member_finishes_its_capacity_and_no_call_times_out(double load, bool isActor)
    {
        const int Concurrency = 8, CallMs = 1000, Rounds = 100;
        var harness = new GroupMemberTestHarness(
            new() { MaxConcurrency = Concurrency, HandlerTimeoutMs = 2 * CallMs, CallsQueueInMailbox = isActor });
        harness.Run(10_000);
        var (callsPerRound, published, finished) = (isActor ? 1 : Concurrency, 0, 0);

        for (var round = 1; round <= Rounds; round++)
        {
            for (; published < load * callsPerRound * round; published++) harness.Publish();
            harness.Run(CallMs);
            var running = harness.Calls.Skip(finished).Take(callsPerRound).ToList();
            foreach (var call in running) harness.End(call, HandlerCallOutcome.Succeeded);
            finished += running.Count;
        }

        Assert.Equal(Math.Min(published, callsPerRound * Rounds), finished);
        Assert.All(harness.Calls, call => Assert.Equal((false, 1), (call.IsCancelled, call.Attempt)));
    }
}
