using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>The arguments of one run of <see cref="AgedApplication"/>.</summary>
internal sealed record AgedNodeOptions(int Groups, Dictionary<string, string> Settings);

/// <summary>A service with groups, a map and a subscriber, which runs each <see cref="NodeCommand"/>.</summary>
internal sealed class AgedApplication(Flood flood)
{
    /// <summary>Marks the log lines of intended dead letters, which would swamp a report.</summary>
    public const string RejectionReason = "The scenario rejects this job.";

    private const string HistoryTopic = "history";

    /// <summary>
    /// A publisher waits for a peer after this many messages. More messages in flight than the small deduplication
    /// window holds could legitimately be delivered twice.
    /// </summary>
    private const int MaxInFlight = 100;

    private static readonly TimeSpan s_slowJob = TimeSpan.FromMilliseconds(500), s_extraDelay = TimeSpan.FromSeconds(5);

    private static readonly PublishOptions s_replicated =
        new() { Durability = DurabilityLevel.OnPeers(1) with { Timeout = TimeSpan.FromMinutes(1) } };

    private volatile bool _areJobsReleased;

    public static async Task RunAsync(HostApplicationBuilder builder, AgedNodeOptions options)
    {
        builder.AddNode(options.Settings);
        builder.Services.AddSingleton(new ConcurrentDictionary<Entry, bool>());
        builder.Services.AddFloodSubscriber<DuplicateDetector, Entry>(HistoryTopic);

        using var host = builder.Build();
        await host.StartAsync();
        // Readiness does not wait for the groups or the map, which would hide a check that passes too early.
        await Task.WhenAll(
            host.ReportReadinessAsync(),
            new AgedApplication(host.Services.GetRequiredService<Flood>()).ServeAsync(options.Groups));
        await host.StopAsync();
    }

    private static async Task PublishAsync<T>(FloodTopic<T> topic, int count, Func<int, T> create)
    {
        for (var number = 0; number < count; number++)
            await topic.PublishAsync(create(number), (number + 1) % MaxInFlight == 0 ? s_replicated : null);
    }

    private async Task ServeAsync(int groups)
    {
        var consumers = await Task.WhenAll(Enumerable.Range(0, groups).Select(group =>
            JobsOf(group).ConsumeAsync($"group{group}", HandleAsync, new() { OrderingKey = job => job.Key })));
        await using var map = await flood.MapAsync<string>("settings");
        while (await Program.ReadLineAsync() is { } line and not Program.Stop)
        {
            var command = JsonSerializer.Deserialize<NodeCommand>(line)!;
            var beganAt = Stopwatch.GetTimestamp();
            await ExecuteAsync(command, consumers, map);
            Report.Observed(new CommandCompleted(command, beganAt, Stopwatch.GetTimestamp()));
        }
        Report.Stopping();
        await Task.WhenAll(consumers.Select(consumer => consumer.DisposeAsync().AsTask()));
    }

    private async Task ExecuteAsync(NodeCommand command, GroupConsumer[] consumers, FloodMap<string> map)
    {
        switch (command)
        {
            case PublishJobs jobs:
                var due = DateTimeOffset.UtcNow + jobs.Delay;
                await PublishAsync(JobsOf(jobs.Group), jobs.Count, number => new Job(jobs.Key, number, jobs.Kind, due));
                break;
            case PublishHistory(var batch, var count, var textBytes):
                var text = new string('x', textBytes);
                await PublishAsync(flood.Topic<Entry>(HistoryTopic), count, number => new Entry(batch, number, text));
                break;
            case WriteMap(var key, var value):
                await (value is null ? map.RemoveAsync(key) : map.SetAsync(key, value));
                break;
            case ReleaseJobs:
                _areJobsReleased = true;
                break;
            case TakeSnapshot:
                // A store applies retention when it writes, which an idle store does only once a minute.
                await flood.Topic<string>("ticks").PublishAsync("tick");
                Report.Observed(await TakeSnapshotAsync(consumers, map));
                break;
        }
    }

    private FloodTopic<Job> JobsOf(int group) => flood.Topic<Job>($"jobs{group}");

    private async Task HandleAsync(MessageContext<Job> context)
    {
        var job = context.Value;
        var wait = job.Due - DateTimeOffset.UtcNow;
        if (job.Kind == JobKind.Delayed && (wait > TimeSpan.Zero || !_areJobsReleased))
        {
            Report.Observed(new JobPostponed(job.Key));
            throw new RetryAfterException(wait > TimeSpan.Zero ? wait : s_extraDelay) { CountsAsAttempt = false };
        }
        if (job.Kind == JobKind.Slow && !_areJobsReleased) await Task.Delay(s_slowJob, context.Cancellation);
        Report.Observed(new JobRan(job.Key, job.Number, Stopwatch.GetTimestamp()));
        if (job.Kind == JobKind.Rejected) throw new DeadLetterException(RejectionReason);
    }

    private async Task<NodeSnapshot> TakeSnapshotAsync(GroupConsumer[] consumers, FloodMap<string> map)
    {
        var letters = await Task.WhenAll(consumers.Select(consumer => consumer.DeadLetters.ListAsync()));
        var deadJobs = letters.SelectMany(group => group).Select(letter => letter.Message.AsJson().Deserialize<Job>()!);
        var beganAt = Stopwatch.GetTimestamp();
        List<Entry> history = [];
        // Read the file, because the node's catch-up window can keep a deleted message in memory.
        using var file = FloodLogFile.Open(flood.Settings.StorePath);
        await foreach (var message in file.ReadAsync(HistoryTopic, FloodCodec.Json<Entry>()))
            history.Add(message.Value);
        return new NodeSnapshot(beganAt, Stopwatch.GetTimestamp())
        {
            DeadLetters = [.. deadJobs.Select(job => job.Key)],
            Map = map.ToDictionary(),
            History = history.GroupBy(entry => entry.Batch)
                .ToDictionary(batch => batch.Key, batch => new StoredCount(batch.Count(), batch.Distinct().Count())),
        };
    }

    private sealed record Job(string Key, int Number, JobKind Kind, DateTimeOffset Due);

    private sealed record Entry(string Batch, int Number, string Text);

    private sealed class DuplicateDetector(ConcurrentDictionary<Entry, bool> seen) : IFloodHandler<Entry>
    {
        public Task HandleAsync(MessageContext<Entry> context)
        {
            if (!seen.TryAdd(context.Value, true))
                Report.Violation($"The subscriber received messages of the batch '{context.Value.Batch}' twice.");
            return Task.CompletedTask;
        }
    }
}
