using System.Collections.Concurrent;
using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using static FloodActors.Hosting.Tests.TestHostHelpers;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the restart of two replicas that have stores and jobs, and no outbox.</summary>
[Trait("Tier", "Integration")]
public sealed class StaleReplicaTests : InFolder, IAsyncLifetime
{
    private readonly int _seedPort = FreePort.Next();
    private readonly List<IHost> _running = [];
    private readonly LogCollector _log = new();
    private readonly ConcurrentQueue<int> _sent = [];
    private volatile bool _isMailServerDown = true;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_running.ToList().Select(StopAsync));

    [Fact]
    public async Task Replica_that_left_first_runs_nothing_until_the_last_one_returns()
    {
        await StopInTurnAsync();

        var first = await StartAsync("first");
        await Eventually.HoldsAsync(
            async () => _log.Contains("stays unready") || (await Health(first)).Ready == HealthStatus.Healthy,
            "the node reports its wait");

        var check = (await CheckHealth(first)).Entries["flood-ready"];
        Assert.Equal(HealthStatus.Degraded, check.Status);
        var error = await _log.WaitForAsync("stays unready");
        Assert.Equal(LogLevel.Error, error.Level);
        Assert.All([check.Description, _log.With("stays unready").Single()],
            text => Assert.Matches("cancellations: second.*AloneAfter", text));
        Assert.Equal([1], _sent);

        var second = await StartAsync("second");
        await ExpectOnlyNewWorkAsync(first, second);
    }

    [Fact]
    public async Task Replica_that_left_first_sends_no_reminder_that_the_last_one_has_cancelled()
    {
        var (first, second) = await StartBothAsync();
        // On a stalled machine, the reminder is due before its cancellation. The mail server is still down then.
        var due = DateTimeOffset.UtcNow.AddSeconds(15);
        var reminder = await JobsOf(first).ScheduleAsync(new SendMail(1), due);
        await Eventually.HoldsAsync(
            async () => (await JobsOf(second).GetStatusAsync(reminder)).State != JobState.Unknown,
            "both replicas have the reminder");
        await StopAsync(first);
        await JobsOf(second).CancelAsync(reminder);
        await Eventually.HoldsAsync(
            async () => (await JobsOf(second).GetStatusAsync(reminder)).State == JobState.Cancelled,
            "the reminder is cancelled");
        await StopAsync(second);
        _isMailServerDown = false;

        first = await StartAsync("first");
        await Eventually.Holds(() => _log.Contains("stays unready") || !_sent.IsEmpty, "the node reports its wait");
        Assert.Empty(_sent);

        IHost[] both = [first, await StartAsync("second")];
        foreach (var host in both) await WaitUntilReady(host);
        await JobsOf(first).ScheduleAsync(new SendMail(2), due);
        await Eventually.Holds(() => _sent.Contains(2), "another reminder is sent");
        foreach (var host in both) await host.Services.WhenFloodIdleAsync(Eventually.DefaultTimeout);
        Assert.Equal([2], _sent);
    }

    [Fact]
    public async Task Replica_that_left_first_starts_alone_with_AloneAfter_and_needs_that_setting_only_once()
    {
        await StopInTurnAsync();

        var first = await StartAsync("first", ("AloneAfter", "1s"));
        await WaitUntilReady(first);
        await StopAsync(first);

        await WaitUntilReady(await StartAsync("first"));
    }

    [Theory, InlineData("first"), InlineData("second")]
    public async Task Replica_that_left_last_starts_alone(string last)
    {
        var (first, second) = await StartBothAsync();
        await StopAsync(last == "first" ? second : first);
        await StopAsync(last == "first" ? first : second);

        await WaitUntilReady(await StartAsync(last));
    }

    [Fact]
    public async Task Replicas_that_stop_together_start_together()
    {
        var (first, second) = await StartBothAsync();
        await Task.WhenAll(StopAsync(first), StopAsync(second));

        await StartBothAsync();
    }

    private static IFloodJobs JobsOf(IHost host) => host.Services.GetRequiredService<IFloodJobs>();

    /// <summary>The second replica finishes job 1 and cancels job 2 after the first has left with both.</summary>
    private async Task StopInTurnAsync()
    {
        var (first, second) = await StartBothAsync();
        await JobsOf(first).EnqueueAsync(new SendMail(1));
        var cancelled = await JobsOf(first).EnqueueAsync(new SendMail(2));
        await StopAsync(first);
        await JobsOf(second).CancelAsync(cancelled);
        await Eventually.HoldsAsync(
            async () => (await JobsOf(second).GetStatusAsync(cancelled)).State == JobState.Cancelled,
            "job 2 is cancelled");
        _isMailServerDown = false;
        await Eventually.Holds(() => _sent.Contains(1), "job 1 has run");
        await StopAsync(second);
    }

    private async Task ExpectOnlyNewWorkAsync(params IHost[] hosts)
    {
        foreach (var host in hosts) await WaitUntilReady(host);
        await JobsOf(hosts[0]).EnqueueAsync(new SendMail(3));
        await Eventually.Holds(() => _sent.Contains(3), "job 3 has run");
        foreach (var host in hosts) await host.Services.WhenFloodIdleAsync(Eventually.DefaultTimeout);
        Assert.Equal([1, 3], _sent);
    }

    /// <summary>Starts both replicas, and waits until each has the first checkpoints of both.</summary>
    private async Task<(IHost First, IHost Second)> StartBothAsync()
    {
        IHost[] both = [await StartAsync("first"), await StartAsync("second")];
        foreach (var host in both)
        {
            await WaitUntilReady(host);
            var flood = host.Services.GetRequiredService<Flood>();
            await Eventually.HoldsAsync(
                () => flood.Invoke(node => node.State.Keys.Latest(ConsumerGroupKeyFormat.Topic)
                    .Where(value => ConsumerGroupKeyFormat.IsCheckpoint(value.Key!))
                    .DistinctBy(value => value.Author.Incarnation).Count() >= 2),
                "both replicas work");
        }
        return (both[0], both[1]);
    }

    private async Task<IHost> StartAsync(string name, params (string, string)[] settings)
    {
        var builder = TestHostBuilder.Create(_log);
        builder.Services.AddSingleton(this).AddFloodJob<SendMail, Mailer>("mail").AddFloodNode(Configuration(
        [
            ("NodeName", name), ("Store:Path", Path.Combine(Folder, $"{name}.db")),
            ("Port", name == "first" ? $"{_seedPort}" : "0"), ("Seeds", $"127.0.0.1:{_seedPort}"), .. settings,
        ])).AddHealthChecks();
        var host = await builder.BuildAndStartAsync();
        lock (_running) _running.Add(host);
        return host;
    }

    private async Task StopAsync(IHost host)
    {
        lock (_running) _running.Remove(host);
        await host.StopAsync();
        host.Dispose();
    }

    public sealed record SendMail(int Customer);

    private sealed class Mailer(StaleReplicaTests test) : IFloodHandler<SendMail>
    {
        public Task HandleAsync(MessageContext<SendMail> context)
        {
            if (test._isMailServerDown) throw new IOException("The mail server is down.");
            test._sent.Enqueue(context.Value.Customer);
            return Task.CompletedTask;
        }
    }
}
