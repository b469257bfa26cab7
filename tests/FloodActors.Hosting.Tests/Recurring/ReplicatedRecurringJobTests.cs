using System.Collections.Concurrent;
using FloodActors.Compatibility;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests recurring jobs on several nodes and through restarts, in real time.</summary>
[Trait("Tier", "Integration")]
public sealed class ReplicatedRecurringJobTests : RecurringJobTest
{
    private const string EverySecond = "* * * * * *", Rarely = "0 0 29 2 *";

    [Fact]
    public async Task Service_without_the_job_neither_blocks_it_nor_misses_its_state()
    {
        // This service runs the flood's scheduler, and a task with the job's name.
        var other = await StartNodeAsync("other", peer: null, cron: null);
        await FloodOf(other).Topic<int>("later").ScheduleAsync(1, DateTimeOffset.UtcNow.AddDays(1));
        await FloodOf(other).RunSingletonAsync(Name, run => Task.Delay(Timeout.Infinite, run.Cancellation));
        var first = await StartNodeAsync("first", TestHostHelpers.AddressOf(other), EverySecond);
        await StartNodeAsync("second", TestHostHelpers.AddressOf(other), EverySecond);
        await Eventually.Holds(() => Calls.Count >= 2, "the job runs");

        await StopAsync(first);
        var before = Calls.Count;

        await Eventually.Holds(() => Calls.Count >= before + 2, "the job continues");
        await Eventually.HoldsAsync(async () => await ResultAsync(other) == "succeeded", "the other service sees it");
        Assert.Distinct(Calls.Select(call => call.Value.DueAt));
    }

    [BaselineFact, Trait("Stage", "Compatibility")]
    public async Task Node_of_the_baseline_carries_the_schedule_from_one_instance_to_the_next()
    {
        var (cli, port) = (await Baseline.CliAsync(), FreePort.Next());
        var output = new ConcurrentQueue<string>();
        string[] command = [cli, "run", "--port", $"{port}", "--store", Path.Combine(Folder, "hub.db")];
        await using var hub = new ChildProcess(new("dotnet", command), output.Enqueue, output.Enqueue);
        var first = await StartNodeAsync("first", $"127.0.0.1:{port}", EverySecond);
        await Eventually.Holds(() => Calls.Count >= 2, "the job runs");
        await StopAsync(first);
        var (before, stoppedAt) = (Calls.Count, DateTimeOffset.UtcNow);
        await Eventually.Holds(() => DateTimeOffset.UtcNow > stoppedAt.AddSeconds(2), "two occurrences pass");

        await StartNodeAsync("second", $"127.0.0.1:{port}", EverySecond);

        // Without the stored schedule, the second instance would count from its own start.
        await Eventually.Holds(
            () => Enumerable.Range(-1, 3).Any(second => Log.Contains($"from {stoppedAt.AddSeconds(second):u}")),
            "the job catches up from the time of the stop");
        await Eventually.Holds(() => Calls.Count > before, "the job continues");
        Assert.Distinct(Calls.Select(call => call.Value.DueAt));
        Assert.DoesNotContain(output, line => line.Contains("invalid", StringComparison.OrdinalIgnoreCase));
    }

    [Fact]
    public async Task Job_with_a_quorum_runs_only_once_a_majority_of_the_voters_has_joined()
    {
        var options = new RecurringJobOptions { Quorum = ["first", "second", "third"] };
        var first = await StartNodeAsync("first", peer: null, EverySecond, options);
        await Eventually.Holds(
            () => FloodOf(first).GetLocalGroups().Count(group => group.State == GroupState.NoQuorum) == 2
                || !Calls.IsEmpty,
            "the job's task and its group both lack a majority");
        var since = DateTimeOffset.UtcNow;
        await Eventually.Holds(() => DateTimeOffset.UtcNow > since.AddSeconds(2), "two occurrences pass");
        Assert.Empty(Calls);

        await StartNodeAsync("second", TestHostHelpers.AddressOf(first), EverySecond, options);

        await Eventually.Holds(() => !Calls.IsEmpty, "the job runs");
    }

    [Fact]
    public async Task Pause_survives_a_restart_and_the_missed_occurrences_run_once()
    {
        var host = await StartNodeAsync("only", peer: null, EverySecond);
        await Eventually.Holds(() => !Calls.IsEmpty, "the job runs");
        await FloodOf(host).PauseGroupAsync(Name);
        await StopAsync(host);
        var (before, stoppedAt) = (Calls.Count, DateTimeOffset.UtcNow);
        host = await StartNodeAsync("only", peer: null, EverySecond);
        await Eventually.Holds(
            () => DateTimeOffset.UtcNow > stoppedAt.AddSeconds(4)
                && FloodOf(host).GetLocalGroups().Any(group => group is { Topic: null, InFlight: 1 }),
            "the job's task runs, and three occurrences have passed");
        Assert.Equal(before, Calls.Count);

        await FloodOf(host).ResumeGroupAsync(Name);

        await Log.ExpectAsync("runs once for its occurrences");
        await Eventually.Holds(() => Calls.Last().Value.DueAt > stoppedAt, "the job runs again");
        Assert.DoesNotContain(Calls, call => (call.Value.DueAt - stoppedAt).TotalSeconds is > 0 and < 3);
    }

    [Fact]
    public async Task Removed_job_is_no_problem_and_deleting_its_group_removes_what_remains()
    {
        Work = _ => throw new RetryAfterException(TimeSpan.FromMinutes(10));
        var other = await StartNodeAsync("other", peer: null, cron: null);
        var old = await StartNodeAsync("old", TestHostHelpers.AddressOf(other), Rarely);
        await Eventually.HoldsAsync(
            async () => await ListAsync(other) is [var job] && job.Number("instances") == 1, "the job is listed");
        await TriggerAsync(other);
        await Eventually.HoldsAsync(async () => await ListAsync(other, "problems=true") is [_], "the run fails");
        await FloodOf(other).PauseGroupAsync(Topic);
        await Assert.ThrowsAsync<InvalidOperationException>(() => FloodOf(other).DeleteGroupAsync(Topic, Name));

        await StopAsync(old);

        await Eventually.HoldsAsync(async () => await ListAsync(other, "problems=true") is [], "the problem ends");
        Assert.Empty(MeasureOverdue());
        Assert.Equal(0, Assert.Single(await ListAsync(other)).Number("instances"));
        await Assert.ThrowsAsync<InvalidOperationException>(() => TriggerAsync(other));
        Assert.True(await FloodOf(other).DeleteGroupAsync(Topic, Name));
        Assert.Empty(await ListAsync(other));
        Assert.Empty(await FloodOf(other).GetGroupsAsync());
        await Assert.ThrowsAsync<KeyNotFoundException>(() => TriggerAsync(other));

        var added = await StartNodeAsync("old", TestHostHelpers.AddressOf(other), Rarely);
        await Eventually.HoldsAsync(async () => await ListAsync(added) is [_], "the job is added again");
        await added.Services.WhenFloodIdleAsync();
        Assert.Equal((1, 0), (Calls.Count, FloodOf(added).GetLocalGroups().Sum(group => group.Lag)));
    }

    [Fact]
    public async Task Dead_letter_degrades_the_health_of_an_instance_only_while_it_has_the_job()
    {
        Work = _ => throw new DeadLetterException("The report is obsolete.");
        var host = await StartNodeAsync("only", peer: null, Rarely);
        await Eventually.HoldsAsync(async () => await ListAsync(host) is [_], "the job is listed");
        await TriggerAsync(host);
        await Eventually.HoldsAsync(
            async () => (await TestHostHelpers.Health(host)).Live == HealthStatus.Degraded, "the run has failed");
        await StopAsync(host);

        host = await StartNodeAsync("only", peer: null, cron: null);

        Assert.Contains(await FloodOf(host).Store.ListSubscriptionsAsync(), subscriber => subscriber.SetAside == 1);
        await TestHostHelpers.WaitUntilReady(host);
    }

    [Fact]
    public async Task Run_that_a_shutdown_cancels_is_no_failure_and_is_repeated()
    {
        var errors = new List<string?>();
        Work = context => Task.Delay(Timeout.Infinite, context.Cancellation);
        var first = await StartNodeAsync("first", peer: null, Rarely);
        await Eventually.HoldsAsync(async () => await ListAsync(first) is [_], "the job is listed");
        await TriggerAsync(first);
        await Eventually.Holds(() => Calls.Count == 1, "the run begins");
        var second = await StartNodeAsync("second", TestHostHelpers.AddressOf(first), Rarely);
        await Eventually.HoldsAsync(async () => await ResultAsync(second) == "running", "the second node sees the run");
        Work = async _ => errors.Add(Assert.Single(await ListAsync(second)).Text("problem"));

        await first.StopAsync(new CancellationToken(canceled: true));

        await Eventually.HoldsAsync(async () => await ResultAsync(second) == "succeeded", "the run is repeated");
        Assert.Equal([null], errors);
    }
}
