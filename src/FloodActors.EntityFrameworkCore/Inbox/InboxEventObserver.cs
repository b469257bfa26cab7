using Microsoft.EntityFrameworkCore.Diagnostics;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Passes the EF Core events that a handler causes to its guards. An interceptor would see neither other context types,
/// nor a context that the application creates with its own options.
/// </summary>
internal static class InboxEventObserver
{
    private static readonly string? Executing = RelationalEventId.CommandExecuting.Name;
    private static readonly string? Saving = CoreEventId.SaveChangesStarting.Name;
    private static readonly string? Batching = RelationalEventId.BatchReadyForExecution.Name;
    private static readonly string? Savepoint = RelationalEventId.CreatedTransactionSavepoint.Name;
    private static readonly HashSet<string?> Boundaries =
        [RelationalEventId.TransactionStarting.Name, RelationalEventId.TransactionCommitting.Name];

    private static readonly HashSet<string?> Starts = [Executing, Saving, .. Boundaries];

    private static readonly HashSet<string?> Failures =
    [
        RelationalEventId.CommandError.Name, CoreEventId.SaveChangesFailed.Name, CoreEventId.QueryIterationFailed.Name,
    ];

    private static readonly Lazy<IDisposable> Subscription =
        new(new EfCoreEventObserver([.. Starts, .. Failures, Batching, Savepoint], OnEvent).Subscribe);

    public static void EnsureSubscribed() => _ = Subscription.Value;

    private static void OnEvent(string name, object? data)
    {
        if (name == Batching && data is BatchEventData batch) TransactionGuard.Current?.BeforeBatch(batch);
        if (data is not DbContextEventData { Context: { } context }) return;
        if (Starts.Contains(name)) UnawaitedOperationGuard.BeforeOperation(context);
        if (TransactionGuard.Current is not { } guard) return;
        if (name == Executing && data is CommandEventData command) guard.BeforeCommand(context, command);
        else if (name == Saving) guard.BeforeSave(context);
        else if (name == Savepoint) guard.OnSavepoint(context);
        else if (Boundaries.Contains(name)) guard.BeforeBeginOrCommit(context);
        else if (Failures.Contains(name) && data is IErrorEventData failure)
            guard.OnFailure(context, failure.Exception);
    }
}
