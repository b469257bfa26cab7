using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox;

/// <content>Tasks that the work of a step starts and does not await.</content>
public partial class InboxTests
{
    /// <summary>A filter or a scoped service may await a task that the handler has started.</summary>
    [Theory]
    [InlineData(true, true), InlineData(true, false), InlineData(false, true), InlineData(false, false)]
    public async Task Work_that_was_idle_when_its_handler_ended_can_use_the_context(bool fails, bool saves)
    {
        Assert.Null(await WriteAfterAttemptAsync(_ => Task.CompletedTask, fails, saves));
        await ExpectAsync(receipts: fails ? 0 : 1, saves ? ["a"] : []);
        await using var db = Open();
        Assert.Equal(saves ? 2 : 0, await db.Stocks.CountAsync());
    }

    [Theory]
    [InlineData(true, true), InlineData(true, false), InlineData(false, true), InlineData(false, false)]
    public async Task Work_that_used_the_context_when_its_handler_ended_cannot_write_later(bool fails, bool saves)
    {
        AssertContains("Await every call", (await WriteAfterAttemptAsync(SlowQuery.RunAsync, fails, saves))?.Message);
        await ExpectAsync(receipts: 0);
        await using var db = Open();
        Assert.Equal(2, await db.Stocks.CountAsync());
    }

    [Fact]
    public async Task Work_that_outlives_a_failed_handler_may_lease_the_same_pooled_context()
    {
        var (mayStart, saved) = (Signal(), Task.CompletedTask);
        var service = await Build(
            Once(call =>
            {
                saved = SaveLaterAsync(call.Scope.GetRequiredService<IServiceScopeFactory>(), call.Db);
                throw new FormatException();
            }),
            services => services.AddFloodInbox()
                .AddDbContextPool<WorkDb>(options => Use(options).AddInterceptors(new SlowQuery()))
                .AddFloodConsumer<Worker, string>("jobs", "work", OneAttempt)).StartAsync();
        await service.RunAsync("a");
        mayStart.SetResult();
        await saved;
        await ExpectAsync(receipts: 0, "later");

        async Task SaveLaterAsync(IServiceScopeFactory scopes, WorkDb handlers)
        {
            await SlowQuery.RunAsync(handlers);
            await mayStart.Task;
            await Eventually.HoldsAsync(
                async () =>
                {
                    await using var scope = scopes.CreateAsyncScope();
                    var db = scope.ServiceProvider.GetRequiredService<WorkDb>();
                    if (db != handlers) return false;
                    db.Add(new Effect { Text = "later" });
                    return await db.SaveChangesAsync() == 1;
                },
                "the pool returns the handler's context");
        }
    }

    /// <summary>
    /// Runs a handler that starts a task and does not await the task. The task runs the first step at once, and writes
    /// to the database after the attempt. Returns the task's exception, or null.
    /// </summary>
    private async Task<Exception?> WriteAfterAttemptAsync(Func<WorkDb, Task> firstStep, bool fails, bool saves)
    {
        var filter = new LingeringFilter();
        var service = await Build(
            Once(call =>
            {
                filter.Work = Record.ExceptionAsync(async () =>
                {
                    await firstStep(call.Db);
                    await filter.AttemptEnded.Task;
                    await (saves ? call.SaveAsync() : call.Db.Stocks.ExecuteDeleteAsync());
                });
                return fails ? throw new FormatException() : Task.CompletedTask;
            }),
            services => services.AddFloodInbox().AddSingleton<IFloodHandlerFilter>(filter)
                .AddDbContext<WorkDb>(options => Use(options).AddInterceptors(new SlowQuery()))
                .AddFloodConsumer<Worker, string>("jobs", "work", OneAttempt)).StartAsync();
        await service.RunAsync("a");
        return await filter.Work!;
    }

    /// <summary>Delays a tagged query until after the handler has ended.</summary>
    private sealed class SlowQuery : DbCommandInterceptor
    {
        public static Task RunAsync(WorkDb db) => db.Stocks.TagWith(nameof(SlowQuery)).CountAsync();

        public override async ValueTask<InterceptionResult<DbDataReader>> ReaderExecutingAsync(
            DbCommand command, CommandEventData eventData, InterceptionResult<DbDataReader> result,
            CancellationToken cancellationToken = default)
        {
            if (command.CommandText.Contains(nameof(SlowQuery), StringComparison.Ordinal))
                await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
            return result;
        }
    }

    /// <summary>Keeps the attempt's scope alive until the handler's unawaited work has ended.</summary>
    private sealed class LingeringFilter : IFloodHandlerFilter
    {
        public TaskCompletionSource AttemptEnded { get; } = Signal();

        public Task<Exception?>? Work { get; set; }

        public async Task InvokeAsync<T>(MessageContext<T> context, Func<Task> handler)
        {
            try
            {
                await handler();
            }
            finally
            {
                AttemptEnded.SetResult();
                await Work!;
            }
        }
    }
}
