using System.Data;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Implements <see cref="IFloodInbox"/> for one dependency injection scope. Its methods throw unless a message handler
/// is running in that scope.
/// </summary>
internal sealed class ScopedInbox : IFloodInbox
{
    /// <summary>
    /// Runs the <c>RunOnceAsync</c> calls of the scope's handler. It is null before and after that handler runs.
    /// </summary>
    public StepExecutor? Steps { get; set; }

    public Task<bool> RunOnceAsync(
        DbContext context, Func<Task> work, IsolationLevel isolationLevel = IsolationLevel.ReadCommitted) =>
        RunAsync(context, step: null, work, isolationLevel);

    public Task<bool> RunOnceAsync(
        DbContext context, string step, Func<Task> work, IsolationLevel isolationLevel = IsolationLevel.ReadCommitted)
    {
        ArgumentException.ThrowIfNullOrEmpty(step);
        return RunAsync(context, step, work, isolationLevel);
    }

    private Task<bool> RunAsync(DbContext context, string? step, Func<Task> work, IsolationLevel isolationLevel)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(work);
        if (Steps is { } steps) return steps.RunAsync(context, step, work, isolationLevel);
        throw new InvalidOperationException(
            "RunOnceAsync was called outside a handler or its scope, so it has no message to record. Inject "
            + "IFloodInbox into the handler class of a group, a recurring job or a subscription with a DurableName, "
            + "and call it before the handler returns. Pass that instance to code in other scopes. A named flood needs "
            + "its own AddFloodInbox(flood: name).");
    }
}
