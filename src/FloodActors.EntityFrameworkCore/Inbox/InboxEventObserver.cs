using System.Diagnostics;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Passes the EF Core events that a handler causes to its <see cref="TransactionGuard"/>. An interceptor would see
/// neither other context types, nor a context that the application creates with its own options.
/// </summary>
internal sealed class InboxEventObserver : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    private static readonly string? Executing = RelationalEventId.CommandExecuting.Name;
    private static readonly HashSet<string?> Boundaries =
        [RelationalEventId.TransactionStarting.Name, RelationalEventId.TransactionCommitting.Name];

    private static readonly HashSet<string?> Failures =
    [
        RelationalEventId.CommandError.Name, CoreEventId.SaveChangesFailed.Name, CoreEventId.QueryIterationFailed.Name,
    ];

    private static readonly Lazy<IDisposable> Subscription =
        new(() => DiagnosticListener.AllListeners.Subscribe(new InboxEventObserver()));

    public static void EnsureSubscribed() => _ = Subscription.Value;

    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == DbLoggerCategory.Name)
            value.Subscribe(
                this, static name => name == Executing || Boundaries.Contains(name) || Failures.Contains(name));
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (TransactionGuard.Current is not { } guard || value.Value is not DbContextEventData { Context: { } context })
            return;
        if (value.Key == Executing && value.Value is CommandEventData command) guard.BeforeCommand(context, command);
        else if (Boundaries.Contains(value.Key)) guard.BeforeBeginOrCommit(context);
        else if (Failures.Contains(value.Key) && value.Value is IErrorEventData failure)
            guard.OnFailure(context, failure.Exception);
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
        // A DiagnosticListener never reports errors to its observers.
    }
}
