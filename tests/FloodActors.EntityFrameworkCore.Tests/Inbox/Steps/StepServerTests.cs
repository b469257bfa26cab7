using System.Data;
using FloodActors.EntityFrameworkCore.Tests.Postgres;
using Microsoft.EntityFrameworkCore.Storage;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <summary>Adds the tests that need concurrent writers.</summary>
public abstract class StepServerTests : StepTests
{
    private readonly Guid _id = Guid.NewGuid();

    [Fact]
    public async Task Reload_after_a_concurrency_conflict_sees_the_other_writer()
    {
        var service = await StartStepsAsync(call => call.OnceAsync(async () =>
        {
            var stock = await call.Db.Stocks.SingleAsync(one => one.Id == 1);
            await AddToStockAsync();
            stock.Count++;
            await Assert.ThrowsAsync<DbUpdateConcurrencyException>(() => call.Db.SaveChangesAsync());
            await call.Db.Entry(stock).ReloadAsync();
            stock.Count++;
            await call.Db.SaveChangesAsync();
        }));
        await service.RunAsync("a");
        Assert.Empty(service.Failures.Failures);
        await using var db = Open();
        Assert.Equal(2, (await db.Stocks.FindAsync(1))!.Count);
    }

    [Fact]
    public async Task Step_has_the_isolation_level_that_it_is_given()
    {
        List<IsolationLevel> levels = [];
        var service = await StartStepsAsync(async call =>
        {
            await call.Inbox.RunOnceAsync(call.Db, "default", () => RecordLevelAsync(call.Db, levels));
            await call.Inbox.RunOnceAsync(
                call.Db, "given", () => RecordLevelAsync(call.Db, levels), IsolationLevel.Serializable);
        });
        await service.RunAsync("a");
        Assert.Equal([IsolationLevel.ReadCommitted, IsolationLevel.Serializable], levels);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Held_receipt_postpones_the_message_even_if_the_handler_catches_that(bool catchesAll)
    {
        var (holding, release) = (Signal(), Signal());
        var holder = await StartStepsAsync(call => call.Inbox.RunOnceAsync(call.Db, "step", async () =>
        {
            holding.SetResult();
            await release.Task;
            throw new DeadLetterException("The holder fails.");
        }));
        var waiter = await StartStepsAsync(
            async call =>
            {
                await PrepareToWaitAsync(call);
                await (catchesAll ? Record.ExceptionAsync(() => call.StepAsync("step")) : (Task)call.StepAsync("step"));
            },
            configure: services => services.AddFloodInbox(new() { LockTimeout = TimeSpan.FromMilliseconds(500) }));
        await holder.AppendAsync("a");
        await holding.Task.WaitAsync(Eventually.DefaultTimeout);
        await waiter.AppendAsync("a");
        await Eventually.Holds(() => !waiter.Failures.Failures.IsEmpty, "the waiter gives up");
        release.SetResult();
        Assert.False(Assert.IsType<RetryAfterException>(waiter.Failures.Of("a")).CountsAsAttempt);
        await waiter.WhenIdleAsync();
        await ExpectAsync(receipts: 1, "step");
    }

    /// <summary>The statement sets the level that a report could have left on a pooled connection.</summary>
    protected async Task ExpectNoDirtyReadAsync(string allowDirtyReads)
    {
        var session = new SessionSetup(allowDirtyReads);
        var service = await StartStepsAsync(_ => Task.CompletedTask, configure: services => services
            .AddFloodOutbox<WorkDb>().AddDbContext<WorkDb>(options => Use(options).AddInterceptors(session)));
        await using AsyncServiceScope open = service.Services.CreateAsyncScope(),
            other = service.Services.CreateAsyncScope();
        WorkDb writer = DbOf(open), reader = DbOf(other);
        var receipt = new FloodInboxReceipt { Id = Guid.NewGuid() };
        await writer.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            await writer.Database.BeginTransactionAsync();
            writer.Add(receipt);
            await PublishAsync(open, "rolled back");
        });
        await PublishAsync(other, "committed");
        await Eventually.Holds(() => service.Notes.Contains("committed"), "the relay has passed the open transaction");
        Assert.Equal(["committed"], service.Notes);
        Assert.Equal(1, await reader.Receipts.CountAsync());
        Assert.Null(await new InboxTable(reader).FindAsync(receipt.Id, default));

        static WorkDb DbOf(AsyncServiceScope scope) => scope.ServiceProvider.GetRequiredService<WorkDb>();

        static async Task PublishAsync(AsyncServiceScope scope, string note)
        {
            await scope.ServiceProvider.GetRequiredService<IFloodOutbox>().PublishAsync("notes", note);
            await DbOf(scope).SaveChangesAsync();
        }
    }

    /// <summary>Runs before a step whose receipt may be held.</summary>
    protected virtual Task PrepareToWaitAsync(Call call) => Task.CompletedTask;

    /// <summary>Returns a database's name on a server that several tests share.</summary>
    protected string UniqueName(string database) => $"{database}{_id:N}";

    private static Task RecordLevelAsync(WorkDb db, List<IsolationLevel> levels)
    {
        levels.Add(db.Database.CurrentTransaction!.GetDbTransaction().IsolationLevel);
        return Task.CompletedTask;
    }

    /// <summary>Writes like a request, outside the handler's flow of execution.</summary>
    private Task<int> AddToStockAsync()
    {
        using (ExecutionContext.SuppressFlow())
            return Task.Run(async () =>
            {
                await using var db = Open();
                return await db.Stocks.Where(stock => stock.Id == 1)
                    .ExecuteUpdateAsync(set => set.SetProperty(stock => stock.Count, stock => stock.Count + 1));
            });
    }
}

[Trait("Tier", "Integration")]
public sealed class PostgresStepTests(PostgresFixture postgres) : StepServerTests, IClassFixture<PostgresFixture>
{
    private string _connection = "";

    protected override string ScarceConnections => "Maximum Pool Size=1;Timeout=120";

    public override async Task InitializeAsync()
    {
        _connection = await postgres.NewConnectionStringAsync();
        await base.InitializeAsync();
    }

    protected override DbContextOptionsBuilder Use(
        DbContextOptionsBuilder options, string database, string settings = "") => options.UseNpgsql(
        $"{_connection};Database={UniqueName(database)};Connection Idle Lifetime=2;Connection Pruning Interval=1;"
        + $"Command Timeout=120;{settings}",
        npgsql => npgsql.EnableRetryOnFailure());
}
