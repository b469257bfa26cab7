using DotNetCore.CAP;
using DotNetCore.CAP.Internal;
using DotNetCore.CAP.Persistence;
using DotNetCore.CAP.Processor;
using DotNetCore.CAP.Transport;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Outbox;

/// <summary>CAP's PostgreSQL outbox, over JetStream.</summary>
/// <param name="HasRetryLoop">Whether <see cref="RetryLoop"/> replaces CAP's retry processor.</param>
internal sealed record CapSystem(bool HasRetryLoop) : IOutboxSystem
{
    public string WaitingRows => "cap.published WHERE \"StatusName\" <> 'Succeeded'";

    public void Register(IServiceCollection services, ReplicaSettings settings)
    {
        // CAP derives row ids from the MAC address by default, and the replicas share one.
        Environment.SetEnvironmentVariable("CAP_WORKERID", $"{settings.Index + 1}");
        var transport = new CapJetStreamTransport(settings.Broker!);
        services.AddSingleton(new CapMessageQueueMakerService("JetStream"))
            .AddSingleton<ITransport>(transport).AddSingleton<IConsumerClientFactory>(transport)
            .AddScoped<Billing>();
        services.AddCap(options =>
        {
            options.UsePostgreSql(settings.Database);
            // Each replica reads 200 waiting rows per interval. With 0 s, CAP would start queries without any bound.
            options.FailedRetryInterval = 1;
            options.EnablePublishParallelSend = true;
        });
        if (HasRetryLoop) services.AddSingleton(settings).AddSingleton<MessageNeedToRetryProcessor, RetryLoop>();
    }

    public async Task FillAsync(IServiceProvider scope, ShopDb db, int rows)
    {
        await scope.GetRequiredService<IStorageInitializer>().InitializeAsync(CancellationToken.None);
        // CAP needs a round trip for each insert, so it writes one row, which SQL multiplies. The copies are backdated,
        // because CAP retries only rows that are four minutes old.
        await scope.GetRequiredService<ICapPublisher>().PublishAsync(Order.Topic, Order.Of(int.MinValue));
        await db.Database.ExecuteSqlAsync($"""
            WITH original AS (DELETE FROM cap.published RETURNING *)
            INSERT INTO cap.published ("Id", "Version", "Name", "Content", "Retries", "Added", "StatusName")
            SELECT n, "Version", "Name",
                replace(replace("Content", "Id"::text, n::text), {int.MinValue}::text, (n - 1)::text),
                0, "Added" - interval '1 hour', "StatusName"
            FROM original, generate_series(1, {rows}) n
            """);
    }

    public async Task CommitAsync(IServiceProvider scope, ShopDb db, Order order, Action committing)
    {
        var publisher = scope.GetRequiredService<ICapPublisher>();
        // CAP's BeginTransactionAsync blocks too, and needs a second pool thread to complete.
        await using var transaction = db.Database.BeginTransaction(publisher);
        await publisher.PublishAsync(Order.Topic, order);
        await db.SaveChangesAsync();
        committing();
        await transaction.CommitAsync();
    }

    public Task EnqueueAsync(IServiceProvider scope, Order order) =>
        scope.GetRequiredService<ICapPublisher>().PublishAsync(Order.Topic, order);

    /// <summary>Runs CAP's retry query and sender on the first replica, without the pause between batches.</summary>
    private sealed class RetryLoop(
        IOptions<CapOptions> options, ILogger<MessageNeedToRetryProcessor> logger, IDispatcher dispatcher,
        IDataStorage storage, IMessageSender sender, ReplicaSettings settings)
        : MessageNeedToRetryProcessor(options, logger, dispatcher, storage)
    {
        private static readonly ParallelOptions s_sends = new() { MaxDegreeOfParallelism = 20 };

        private readonly IDataStorage _storage = storage;

        public override async Task ProcessAsync(ProcessingContext context)
        {
            MediumMessage[] rows =
                settings.Index == 0 ? [.. await _storage.GetPublishedMessagesOfNeedRetry(TimeSpan.FromMinutes(4))] : [];
            await Parallel.ForEachAsync(rows, s_sends, async (row, _) => await sender.SendAsync(row));
            if (rows.Length == 0) await context.WaitAsync(TimeSpan.FromSeconds(1));
        }
    }
}
