using Microsoft.Extensions.DependencyInjection;
using Wolverine;
using Wolverine.Postgresql;

namespace Outbox;

/// <summary>Wolverine's durable local queue. A job runs on the replica that sent it, so there is no relay.</summary>
internal sealed class WolverineSystem : IOutboxSystem
{
    public string WaitingRows => throw new NotSupportedException("Wolverine has no backlog case.");

    public void Register(IServiceCollection services, ReplicaSettings settings) => services.AddWolverine(options =>
    {
        // Three pools must fit into PostgreSQL's default limit of 100 connections.
        options.PersistMessagesWithPostgresql($"{settings.Database};Maximum Pool Size=30");
        options.Discovery.DisableConventionalDiscovery().IncludeType(typeof(WolverineBilling));
        options.LocalQueueFor<Order>().UseDurableInbox().MaximumParallelMessages(8);
    });

    public Task FillAsync(IServiceProvider scope, ShopDb db, int rows) => Task.CompletedTask;

    /// <summary>The job has a transaction of its own, so its latency also includes the insert.</summary>
    public async Task CommitAsync(IServiceProvider scope, ShopDb db, Order order, Action committing)
    {
        await db.SaveChangesAsync();
        committing();
        await EnqueueAsync(scope, order);
    }

    public async Task EnqueueAsync(IServiceProvider scope, Order order) =>
        await scope.GetRequiredService<IMessageBus>().SendAsync(order);
}

/// <summary>The handler and its message are public, because Wolverine calls them from a generated assembly.</summary>
public static class WolverineBilling
{
    public static void Handle(Order order, SharedMemoryDeliveryTracker tracker) => tracker.OnHandled(order.Id);
}
