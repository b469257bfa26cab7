using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// The inbox behind <see cref="IFloodInbox"/>. It tells the scope's <see cref="IFloodInbox"/> which message is being
/// handled, and uses no database until the handler runs a step, which is one call of <c>RunOnceAsync</c>.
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
        _runner = new InboxRunner(root, floodName, options, new SqliteWriterQueue(isPerDatabase: true));
        _cleaner = new StepReceiptCleaner(_runner.Writers, _runner.LockTimeout, TimeProvider.System, _runner.Logger);
        _sharedReceipts = _runner.Coverage.Names.ToDictionary(name => name, _runner.Coverage.FindSharedReceipts);
    }

    public bool WrapsHandlers => false;

    public Task CheckAsync() => _runner.Coverage.FindProblem() is { } problem
        ? Task.FromException(new FloodConfigurationException($"{Description} {problem}")) : Task.CompletedTask;

    public bool Covers(string flood, string name) => flood == _floodName && _sharedReceipts.ContainsKey(name);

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
            // Two handlers with one consumer name share their receipts, and would skip each other's steps. That is
            // refused at the first step, and not at the host's start, because handlers that never call the inbox must
            // keep working.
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
