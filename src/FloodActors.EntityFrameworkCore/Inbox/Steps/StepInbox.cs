using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// The singleton that the host calls around each message handler to make <see cref="IFloodInbox"/> work. It tells the
/// <see cref="ScopedInbox"/> of the handler's scope which message is being handled. It uses no database until the
/// handler runs a step, which is one call of <c>RunOnceAsync</c>.
/// </summary>
internal sealed class StepInbox : IHandlerInbox
{
    public const string Description = "The inbox";

    private readonly string _floodName;
    private readonly InboxRunner _runner;
    private readonly StepReceiptCleaner _cleaner;
    private readonly Dictionary<string, string?> _sharedReceipts;

    public StepInbox(IServiceProvider root, string floodName, FloodInboxOptions options)
    {
        _floodName = floodName;
        _runner = new InboxRunner(root, floodName, options);
        _cleaner = new StepReceiptCleaner(_runner.Writers, _runner.LockTimeout, TimeProvider.System, _runner.Logger);
        _sharedReceipts = _runner.Coverage.Names.ToDictionary(name => name, _runner.Coverage.FindSharedReceipts);
    }

    public bool IsInStep => TransactionGuard.Current is not null;

    public void Check()
    {
        if (_runner.Coverage.FindProblem() is { } problem)
            throw new FloodConfigurationException($"{Description} {problem}");
    }

    public bool Covers(string flood, string name) => flood == _floodName && _sharedReceipts.ContainsKey(name);

    /// <summary>Starts the metrics, and returns the function that stops them.</summary>
    public StopHandler Start()
    {
        _runner.StartMetrics();
        return _ =>
        {
            _runner.StopMetrics();
            return Task.CompletedTask;
        };
    }

    public async Task HandleAsync(
        IServiceProvider scope, string name, FloodMessage message, Func<Task> handler, CancellationToken cancellation)
    {
        var inbox = scope.GetRequiredService<ScopedInbox>();
        var steps = inbox.Steps = new StepExecutor(_runner, _cleaner, new InboxDelivery(name, message, cancellation))
        {
            // Problem is set if another handler records the same messages under the same consumer name, so that each
            // would skip the steps that the other has done. The error is thrown at the first RunOnceAsync call instead
            // of at the host's start, because the conflict is harmless for handlers that never call the inbox.
            Problem = _sharedReceipts[name],
        };
        try
        {
            await handler().ConfigureAwait(false);
        }
        finally
        {
            inbox.Steps = null;
            await steps.WaitForRunningStepsAsync().ConfigureAwait(false);
        }
        steps.ThrowIfUnfinished();
    }
}
