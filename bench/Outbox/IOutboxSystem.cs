using Microsoft.Extensions.DependencyInjection;

namespace Outbox;

/// <summary>An outbox library under test.</summary>
internal interface IOutboxSystem
{
    static OrderedDictionary<string, IOutboxSystem> All { get; } = new()
    {
        ["flood"] = new FloodSystem(),
        ["cap"] = new CapSystem(HasRetryLoop: false),
        ["cap-loop"] = new CapSystem(HasRetryLoop: true),
        ["no-inbox"] = new FloodSystem(writesRow: true),
        ["inbox"] = new FloodSystem(writesRow: true, hasInbox: true),
        ["keep"] = new FloodSystem(keepsRows: true),
        ["keep-200k"] = new FloodSystem(keepsRows: true, reminders: 200_000),
        ["wolverine"] = new WolverineSystem(),
    };

    /// <summary>The SQL after FROM that selects the rows that have not been relayed.</summary>
    string WaitingRows { get; }

    void Register(IServiceCollection services, ReplicaSettings settings);

    /// <summary>Writes the events of the orders 0 to <c>rows - 1</c>, in a host that has not started.</summary>
    Task FillAsync(IServiceProvider scope, ShopDb db, int rows);

    /// <summary>Saves the context and an event in one transaction. Calls back just before the commit.</summary>
    Task CommitAsync(IServiceProvider scope, ShopDb db, Order order, Action committing);

    /// <summary>Commits an event without a business row.</summary>
    Task EnqueueAsync(IServiceProvider scope, Order order);
}
