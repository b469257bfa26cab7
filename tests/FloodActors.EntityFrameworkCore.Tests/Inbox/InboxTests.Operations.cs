using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox;

/// <content>The clean-up, a rolling update and a restore.</content>
public partial class InboxTests
{
    /// <summary>The variable <c>FLOOD_EXPIRED_RECEIPTS</c> raises the number of receipts.</summary>
    [Fact]
    public async Task Clean_up_deletes_only_expired_receipts_and_awaits_no_other_handler()
    {
        var count = int.Parse(Environment.GetEnvironmentVariable("FLOOD_EXPIRED_RECEIPTS") ?? "1200", null);
        var batches = (count + 499) / 500;
        await InsertReceiptsAsync(count, DateTimeOffset.UtcNow.AddDays(-1));
        // Another service's receipt, which a short retention of this service must not affect.
        await InsertReceiptsAsync(1, DateTimeOffset.UtcNow.AddDays(1));
        var (holding, release) = (Signal(), Signal());
        var deletes = new DeleteGate();
        deletes.Open.SetResult();
        string[] steps = [.. Enumerable.Range(0, batches).Select(number => $"{number}")];
        var service = await Build(
            async call =>
            {
                if (call.Value == "held")
                    await call.OnceAsync(async () =>
                    {
                        await call.SaveAsync();
                        holding.SetResult();
                        await release.Task;
                    });
                else foreach (var step in steps) await call.StepAsync(step);
            },
            services => services.AddFloodInbox(Patient with { Retention = TimeSpan.FromHours(1) })
                .AddFloodConsumer<Worker, string>("jobs", "work", OneAttempt)
                .AddFloodSubscriber<Recorder<string>, string>("notes")
                .AddDbContext<WorkDb>(options => Use(options).AddInterceptors(deletes))).StartAsync();
        await using var db = Open();
        // SQLite has one writer, so there a batch and a handler can only take turns.
        if (WaitersSql is null) release.SetResult();
        await service.AppendAsync("held");
        await (WaitersSql is null ? service.WhenIdleAsync() : holding.Task.WaitAsync(Eventually.DefaultTimeout));
        await service.AppendAsync("steps");
        while (deletes.Count is var begun && begun < batches)
            await Eventually.Holds(() => deletes.Count > begun, "the next batch begins");
        await Eventually.HoldsAsync(
            async () => await db.Receipts.CountAsync(row => row.Consumer == "other") == 1, "the last batch is deleted");
        release.TrySetResult();
        await service.WhenIdleAsync();
        await ExpectAsync(receipts: 2 + batches, ["held", .. steps]);
        Assert.Equal(batches, deletes.Count);
        Assert.Empty(service.Log.Warnings);
    }

    /// <summary>A batch that began at the oldest expiry would scan all deleted rows again.</summary>
    [Fact]
    public async Task Clean_up_continues_from_its_last_batch()
    {
        await InsertReceiptsAsync(600, DateTimeOffset.UtcNow.AddDays(-1));
        var deletes = new DeleteGate();
        var service = await Build(
            async call =>
            {
                await call.StepAsync("first");
                await call.StepAsync("second");
            },
            services => services.AddFloodInbox(Patient).AddFloodConsumer<Worker, string>("jobs", "work", OneAttempt)
                .AddDbContext<WorkDb>(options => Use(options).AddInterceptors(deletes))).StartAsync();
        await service.AppendAsync("a");
        await deletes.Reached.Task.WaitAsync(Eventually.DefaultTimeout);
        await InsertReceiptsAsync(1, DateTimeOffset.UnixEpoch);
        deletes.Open.SetResult();
        await service.WhenIdleAsync();
        Assert.Equal(0, Assert.Single(await ReceiptsAsync(), receipt => receipt.Consumer == "other").ExpiresAtUnixMs);
    }

    [Fact]
    public async Task Failed_clean_up_fails_no_step_and_backs_off_with_one_warning()
    {
        await InsertReceiptsAsync(1, DateTimeOffset.UnixEpoch);
        var deletes = new DeleteGate();
        deletes.Open.SetException(new InvalidOperationException("Permission denied."));
        var service = await Build(
            async call =>
            {
                await call.StepAsync("first");
                await call.StepAsync("second");
            },
            services => services.AddFloodInbox(Patient).AddFloodConsumer<Worker, string>("jobs", "work", OneAttempt)
                .AddDbContext<WorkDb>(options => Use(options).AddInterceptors(deletes))).StartAsync();
        await service.RunAsync("a");
        await ExpectAsync(receipts: 3, "first", "second");
        Assert.Single(service.Log.With("cannot delete expired receipts"));
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Outage_fails_the_attempts_and_the_first_step_after_it_cleans_up()
    {
        await InsertReceiptsAsync(1, DateTimeOffset.UnixEpoch);
        var outage = new Outage();
        var service = await Build(Once(call => call.SaveAsync()), services => services.AddFloodInbox()
            .AddFloodConsumer<Worker, string>("jobs", "work", new() { MaxAttempts = null })
            .AddDbContext<WorkDb>(options => Use(options).AddInterceptors(outage))).StartAsync();
        await service.AppendAsync("a");
        await Eventually.Holds(() => !service.Failures.Failures.IsEmpty, "an attempt fails");
        Assert.IsType<TimeoutException>(service.Failures.Of("a"));
        outage.IsOver = true;
        await service.WhenIdleAsync();
        await ExpectAsync(receipts: 1, "a");
        Assert.Empty(service.Log.With("cannot delete expired receipts"));
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Rolling_update_that_enables_the_inbox_loses_nothing()
    {
        var port = FreePort.Next();
        var old = await StartMemberAsync("old", hasInbox: false, $"Port={port}");
        var updated = await StartMemberAsync("new", hasInbox: true, $"Peers:0=127.0.0.1:{port}");
        await Eventually.Holds(
            () => updated.Flood.GetLocalGroups() is [{ Members: [{ Partitions: > 0 }, { Partitions: > 0 }] }],
            "the members share the work");
        string[] jobs = [.. Enumerable.Range(0, 60).Select(number => $"{number}")];
        await old.AppendAsync(jobs[..50]);
        await Eventually.HoldsAsync(async () => (await ReceiptsAsync()).Count > 0, "the new member works");
        await old.WhenIdleAsync();
        await old.DisposeAsync();
        await updated.AppendAsync(jobs[50..]);
        await using var db = Open();
        await Eventually.HoldsAsync(
            async () => await db.Effects.Select(effect => effect.Text).Distinct().CountAsync() == jobs.Length,
            "every job has its effect");
        await updated.WhenIdleAsync();
        Assert.InRange((await ReceiptsAsync()).Count, 11, jobs.Length - 1);
        Assert.Equal(jobs.Length, await db.Effects.CountAsync());
    }

    /// <summary>The restore replaces the rows of both tables with their earlier copies.</summary>
    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Replay_after_a_restore_redoes_exactly_the_lost_work()
    {
        var service = await StartMemberAsync("node", hasInbox: false);
        await service.RunAsync("before the inbox");
        await service.DisposeAsync();
        var beforeBackup = DateTimeOffset.UtcNow;
        service = await StartMemberAsync("node", hasInbox: true);
        await service.RunAsync("kept");
        await using var db = Open();
        // The copies of the effects have no ids, because SQL Server refuses a value for a generated key.
        List<object> backup =
        [
            .. await db.Effects.Select(effect => new Effect { Text = effect.Text }).ToListAsync(),
            .. await db.Receipts.AsNoTracking().ToListAsync(),
        ];
        await service.RunAsync("lost");
        await service.DisposeAsync();
        await db.Effects.ExecuteDeleteAsync();
        await db.Receipts.ExecuteDeleteAsync();
        db.AddRange(backup);
        await db.SaveChangesAsync();

        service = await Build(Once(call => call.SaveAsync()), Register, MemberSettings("node")).StartAsync();
        await service.WhenIdleAsync();
        await ExpectAsync(receipts: 2, "before the inbox", "kept", "lost");
        Assert.Equal(1, service.Duplicates());

        void Register(IServiceCollection services)
        {
            services.AddFloodConsumer<Worker, string>("jobs", "work-2", new() { StartFrom = beforeBackup });
            services.AddFloodInbox(new()
            {
                ConsumerNames = new Dictionary<string, string> { ["work-2"] = "work" },
            });
        }
    }

    private string[] MemberSettings(string name) =>
    [
        "Isolated=false", $"NodeName={name}{Path.GetFileName(Folder)}", $"Port={FreePort.Next()}", "PeerTimeout=2m",
        $"Store:Path={Folder}/{name}.db",
    ];

    private Task<Service> StartMemberAsync(string name, bool hasInbox, params string[] settings) => Build(
        hasInbox ? Once(call => call.SaveAsync()) : call => call.SaveAsync(),
        services => (hasInbox ? services.AddFloodInbox() : services)
            .AddFloodConsumer<Worker, string>("jobs", "work"),
        [.. MemberSettings(name), .. settings]).StartAsync();

    protected async Task InsertReceiptsAsync(int count, DateTimeOffset expiry)
    {
        foreach (var chunk in Enumerable.Range(0, count).Chunk(10_000))
        {
            await using var db = Open();
            db.AddRange(chunk.Select(number => new FloodInboxReceipt
            {
                Id = Guid.NewGuid(), Consumer = "other", ExpiresAtUnixMs = expiry.ToUnixTimeMilliseconds() - number,
            }));
            await db.SaveChangesAsync();
        }
    }

    /// <summary>Holds and counts the clean-up's statements.</summary>
    private sealed class DeleteGate : DbCommandInterceptor
    {
        public TaskCompletionSource Reached { get; } = Signal();

        public TaskCompletionSource Open { get; } = Signal();

        public int Count { get; private set; }

        public override async ValueTask<InterceptionResult<int>> NonQueryExecutingAsync(
            DbCommand command, CommandEventData eventData, InterceptionResult<int> result,
            CancellationToken cancellationToken = default)
        {
            if (!command.CommandText.StartsWith("DELETE", StringComparison.Ordinal)) return result;
            Reached.TrySetResult();
            await Open.Task.WaitAsync(cancellationToken);
            Count++;
            return result;
        }
    }

    private sealed class Outage : DbConnectionInterceptor
    {
        public bool IsOver { get; set; }

        public override ValueTask<InterceptionResult> ConnectionOpeningAsync(
            DbConnection connection, ConnectionEventData eventData, InterceptionResult result,
            CancellationToken cancellationToken = default) =>
            IsOver ? new(result) : throw new TimeoutException("The database does not answer.");
    }
}
