using System.Collections.Concurrent;
using FloodActors.Jobs;

namespace FloodActors.EntityFrameworkCore.Tests.Keeping;

public sealed record Export(string Text);

/// <summary>
/// Runs instances whose outboxes keep their rows. Each instance has a new store, and has no link unless a test adds
/// one. Every instance consumes the topic <c>work</c> and the job <see cref="Export"/>.
/// </summary>
public abstract class KeptRowTest : OutboxTest
{
    protected const string Topic = "work";

    /// <summary>A part of the statement that marks rows as kept or as new, in every dialect.</summary>
    protected const string Marking = "\"Error\" = ";

    private static readonly LeaseTiming Timing = new(PollMs: 100, ValidityMs: 2_000, DurationMs: 3_000);

    protected static DateTimeOffset NextMonth { get; } = DateTimeOffset.UtcNow.AddDays(30);

    /// <summary>The default lease, which is so long that it cannot expire on a busy machine.</summary>
    protected static LeaseTimingChoice Lasting =>
        new(new(PollMs: 100, ValidityMs: 600_000, DurationMs: 900_000, MissedRenewalMs: 900_000));

    /// <summary>A lease that expires only if its holder has vanished from the flood.</summary>
    protected static LeaseTimingChoice ExpiringIfVanished => new(Lasting.Timing with { MissedRenewalMs = 1_000 });

    protected static LeaseTimingChoice Expiring => new(Timing);

    protected static Worker WorkerOf(Instance instance) => instance.Services.GetRequiredService<Worker>();

    protected static Task PublishAsync(Instance instance, params string[] values) => instance.SaveAsync(async outbox =>
    {
        foreach (var value in values) await outbox.PublishAsync(Topic, value);
    });

    protected static Task RemindAsync(Instance instance, string value, DateTimeOffset due, string? id = null) =>
        instance.SaveAsync(outbox => outbox.ScheduleAsync(Topic, value, due, new() { Id = id ?? value }));

    protected static Task CancelAsync(Instance instance, string id) =>
        instance.SaveAsync(outbox => outbox.CancelScheduledAsync(Topic, id));

    /// <summary>Commits one row with a mark. A row that is marked as kept stands for one whose store is lost.</summary>
    protected static Task InsertAsync(
        Instance instance, Func<IFloodOutbox, Task> write, long keptBy = FloodOutboxMessage.UntilFinished) =>
        instance.InScopeAsync(async (db, outbox) =>
        {
            await write(outbox);
            db.Outbox.Local.Single().KeptBy = keptBy;
            await db.SaveChangesAsync();
        });

    protected static Task WaitForCallsAsync(Instance instance, params string[] values) => Eventually.Holds(
        () => !values.Except(WorkerOf(instance).Calls).Any(), $"the worker gets {string.Join(", ", values)}");

    protected static string LeaseOf(Instance instance) => instance.Flood.Services.Fences.DescribeLeases().Single();

    protected static Task WaitUntilWorkingAsync(Instance instance) =>
        Eventually.Holds(() => LeaseOf(instance).StartsWith("This flood works", StringComparison.Ordinal), "it works");

    protected static Task WaitUntilExcludedAsync(Instance instance) => Eventually.Holds(
        () => LeaseOf(instance).EndsWith("only writes rows.", StringComparison.Ordinal), "another flood works");

    /// <summary>Ends an instance that can neither sweep nor release its lease, as after a kill.</summary>
    protected static async Task CrashAsync(Instance instance)
    {
        instance.Faults.FailingText = "Flood";
        await instance.DisposeAsync();
    }

    /// <summary>Starts an instance. The worker is given its behaviour before the first message arrives.</summary>
    protected async Task<Instance> StartAsync(
        Func<MessageContext<string>, Task>? handle = null, LeaseTimingChoice? lease = null, string[]? settings = null,
        Action<IServiceCollection>? configure = null, bool keepsRows = true, int maxRowsPerTopic = 50_000,
        int maxUnsweptRows = 100_000)
    {
        var instance = Build(
            settings,
            services =>
            {
                services.AddSingleton(new KeptRowLimits((lease ?? Lasting).Timing, maxRowsPerTopic, maxUnsweptRows))
                    .AddSingleton(new Worker { Handle = handle })
                    .AddFloodConsumer<Worker, string>(Topic, "workers", new() { OrderingKey = text => text[..1] })
                    .AddFloodJob<Export, Worker>("export");
                configure?.Invoke(services);
            },
            keepsRows: keepsRows);
        return await instance.StartAsync();
    }

    protected Action<IServiceCollection> Intercepting(DatabaseFaults faults) =>
        services => services.AddDbContext<ShopDb>(options => Use(options).AddInterceptors(faults));

    /// <summary>Waits until the table has this many rows besides the marker, and all of them are published.</summary>
    protected Task WaitForKeptAsync(int count) => Eventually.HoldsAsync(
        async () => (await RowsAsync()).FindAll(row => row.KeptBy != FloodOutboxMessage.Marker) is var rows
            && rows.Count == count && rows.TrueForAll(row => row.KeptBy == FloodOutboxMessage.UntilFinished),
        $"{count} rows are kept");

    /// <summary>Enqueues a job and waits until its row is deleted. A sweep has then seen all earlier rows.</summary>
    protected async Task SweepAsync(Instance instance, int kept)
    {
        var text = $"sweep {Guid.NewGuid()}";
        await instance.SaveAsync(outbox => ((IFloodJobOutbox)outbox).EnqueueAsync(new Export(text)));
        await WaitForKeptAsync(kept);
    }

    /// <summary>Wraps <see cref="LeaseTiming"/>, which is internal and so cannot be a protected parameter.</summary>
    protected sealed class LeaseTimingChoice
    {
        internal LeaseTimingChoice(LeaseTiming timing) => Timing = timing;

        internal LeaseTiming Timing { get; }
    }

    public sealed class Worker : IFloodHandler<string>, IFloodHandler<Export>
    {
        public ConcurrentQueue<string> Calls { get; } = [];

        public ConcurrentQueue<string> Exports { get; } = [];

        public Func<MessageContext<string>, Task>? Handle { get; set; }

        /// <summary>Blocks, postpones or rejects a message if its text says so.</summary>
        public static Task ByName(MessageContext<string> context) => context.Value switch
        {
            "running" => Task.Delay(Timeout.Infinite, context.Cancellation),
            "postponed" => throw new RetryAfterException(TimeSpan.FromDays(20)),
            "dead" or "unwanted" => throw new DeadLetterException("No."),
            _ => Task.CompletedTask,
        };

        public Task HandleAsync(MessageContext<string> context)
        {
            Calls.Enqueue(context.Value);
            return Handle?.Invoke(context) ?? Task.CompletedTask;
        }

        public Task HandleAsync(MessageContext<Export> context)
        {
            if (!context.Value.Text.StartsWith("sweep", StringComparison.Ordinal)) Exports.Enqueue(context.Value.Text);
            return Task.CompletedTask;
        }
    }
}
