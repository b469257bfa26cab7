using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox;

/// <content>What the log says about the receipt of a failed attempt.</content>
public partial class InboxTests
{
    [Theory, InlineData(true), InlineData(false)]
    public async Task Failed_search_for_a_receipt_is_logged_and_keeps_the_handlers_error(bool searchFails)
    {
        var outage = new QueryOutage { IsOn = searchFails };
        var service = await Build(
            Once(_ => throw new FormatException()),
            services => services.AddFloodInbox().AddFloodConsumer<Worker, string>("jobs", "work", OneAttempt)
                .AddDbContext<WorkDb>(options => Use(options).AddInterceptors(outage))).StartAsync();
        await service.RunAsync("a");
        Assert.IsType<FormatException>(service.Failures.Of("a"));
        Assert.Equal(searchFails, service.Log.With("cannot check that the failed attempt").Any());
        Assert.Empty(service.Log.With("has deleted the receipt"));
    }

    /// <summary>The group ignores the exception of a call that a shutdown has cancelled.</summary>
    [Fact]
    public async Task Receipt_that_a_cancelled_handler_has_committed_is_deleted_with_an_error()
    {
        var committed = Signal();
        var service = await StartAsync(async call =>
        {
            await call.Db.Database.ExecuteSqlRawAsync("COMMIT");
            committed.SetResult();
            await Task.Delay(Timeout.Infinite, call.Context.Cancellation);
        });
        await service.AppendAsync("a");
        await committed.Task.WaitAsync(Eventually.DefaultTimeout);
        await Record.ExceptionAsync(() => service.StopAsync(new CancellationToken(canceled: true)));
        await service.Log.ExpectAsync("has deleted the receipt");
        await ExpectAsync(receipts: 0);
    }

    /// <summary>Fails the queries that select a receipt by its nonce.</summary>
    private sealed class QueryOutage : DbCommandInterceptor
    {
        public bool IsOn { get; init; }

        public override ValueTask<InterceptionResult<DbDataReader>> ReaderExecutingAsync(
            DbCommand command, CommandEventData eventData, InterceptionResult<DbDataReader> result,
            CancellationToken cancellationToken = default) =>
            IsOn && command.CommandText.Contains(nameof(FloodInboxReceipt.Nonce), StringComparison.Ordinal)
                ? throw new IOException("The database is down.") : new(result);
    }
}
