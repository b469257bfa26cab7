using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// The inbox that <c>AddFloodInbox&lt;TContext&gt;</c> registers, and that <see cref="IFloodInbox"/> supersedes. It
/// runs each handler that <see cref="FloodInboxOptions.AppliesTo"/> selects in one transaction on the handler's scoped
/// <typeparamref name="TContext"/>, and saves that context before the commit. Existing applications rely on this
/// behaviour, so it must not change.
/// </summary>
internal sealed class WrappingInbox<TContext> : IHandlerInbox
    where TContext : DbContext
{
    private const string OptOut = "leave the handler out of FloodInboxOptions.AppliesTo";

    private static readonly string Name = typeof(TContext).Name;
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    private readonly IServiceProvider _root;
    private readonly string _floodName;
    private readonly FloodInboxOptions _options;
    private readonly InboxRunner _runner;
    private readonly Lazy<Task> _check;

    public WrappingInbox(IServiceProvider root, string floodName, FloodInboxOptions options)
    {
        (_root, _floodName, _options) = (root, floodName, options);
        // With SQLite, this inbox runs one handler at a time, even if the handlers use different database files.
        // Released versions behave that way, and an application may rely on it.
        _runner = new InboxRunner(root, floodName, options, new SqliteWriterQueue(isPerDatabase: false));
        _check = new Lazy<Task>(CheckOnceAsync);
    }

    public static string Description => $"The inbox of {Name}";

    public bool WrapsHandlers => true;

    private InboxCoverage Coverage => _runner.Coverage;

    public Task CheckAsync() => _check.Value;

    public bool Covers(string flood, string name) => flood == _floodName && Coverage.Names.Contains(name);

    /// <summary>Starts the cleaner. The host starts without waiting for the database.</summary>
    public StopHandler Start()
    {
        LogCoverage();
        _runner.StartMetrics();
        var stopping = new CancellationTokenSource();
        var cleaner = new ReceiptCleaner<TContext>(_root, _runner.Writers, _runner.Logger);
        var cleaning = Task.Run(() => cleaner.RunAsync(stopping.Token));
        return async deadline =>
        {
            // Do not wait for the cancellation's callbacks, in which a driver may contact an unreachable database.
            _ = stopping.CancelAsync();
            await cleaning.WaitAsync(StopTimeout, deadline).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _runner.StopMetrics();
        };
    }

    public async Task HandleAsync(
        IServiceProvider scope, string name, FloodMessage message, Func<Task> handler, IJobCancellation? job,
        CancellationToken cancellation)
    {
        var context = scope.GetRequiredService<TContext>();
        if (TableSql.HasTransaction(context))
            throw new InvalidOperationException(
                $"A handler filter or {context.GetType().Name} has begun a transaction, but the inbox must begin and "
                + $"commit its own. Remove that transaction, or {OptOut}.");
        InboxResult result;
        try
        {
            var work = new InboxWork(context, handler, () => context.SaveChangesAsync(cancellation), OptOut);
            result = await _runner.RunAsync(new InboxDelivery(name, message, cancellation), work).ConfigureAwait(false);
        }
        catch
        {
            // A filter may catch the exception, and then save the context or call the handler again.
            context.ChangeTracker.Clear();
            UnsavedRowTracker.OnChangesDiscarded(context);
            throw;
        }
        if (result.Outcome is InboxOutcome.Held or InboxOutcome.Contended) throw InboxRunner.CreatePostponement();
    }

    private void LogCoverage()
    {
        if (!Coverage.Names.Any()) _runner.Logger.NothingCovered(Name);
        var others = _root.GetServices<HandlerRegistration>()
            .Where(one => one.Kind != HandlerKind.Service && one.FloodName == _floodName).Except(Coverage.Handlers);
        _runner.Logger.HandlersWrapped(Name, Describe(Coverage.Handlers), Describe(others));
        if (_options.AppliesTo.Count > 0) return;
        foreach (var job in Coverage.Handlers.Where(one => one.Kind == HandlerKind.RecurringJob))
            _runner.Logger.RecurringJobWrapped(Name, job.DurableName!);

        static string Describe(IEnumerable<HandlerRegistration> handlers) => string.Join(
            ", ",
            handlers.Select(one => $"{one.Handler.Name} ('{one.DurableName ?? one.Topic}')").Distinct()
                .DefaultIfEmpty("none"));
    }

    private async Task CheckOnceAsync()
    {
        var problem = Coverage.FindProblem()
            ?? Coverage.Names.Select(Coverage.FindSharedReceipts).FirstOrDefault(shared => shared is not null)
            ?? FindRival() ?? await FindContextProblemAsync().ConfigureAwait(false);
        if (problem is not null) throw new FloodConfigurationException($"{Description} {problem}");
    }

    private string? FindRival() => (
        from other in _root.GetServices<IHandlerInbox>()
        from name in Coverage.Names
        where other != this && other.WrapsHandlers && other.Covers(_floodName, name)
        select $"covers '{name}', and so does another inbox. A handler has one transaction, so divide the handlers "
            + "between the inboxes with FloodInboxOptions.AppliesTo.").FirstOrDefault();

    private async Task<string?> FindContextProblemAsync()
    {
        AsyncServiceScope scope = _root.CreateAsyncScope(), otherScope = _root.CreateAsyncScope();
        await using var disposal = scope.ConfigureAwait(false);
        await using var otherDisposal = otherScope.ConfigureAwait(false);
        try
        {
            var context = Resolve(scope);
            if (context != Resolve(scope) || context == Resolve(otherScope))
                return $"must share its context with one attempt's handler. Register {Name} as a scoped service.";
            return InboxTable.FindProblem(context);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new FloodConfigurationException(
                $"{Description} cannot create its context. The clean-up resolves {Name} outside any message, so "
                + $"register it, and let it work without a current user or tenant. The cause: {e.Message}",
                e);
        }

        static TContext Resolve(AsyncServiceScope scope) => scope.ServiceProvider.GetRequiredService<TContext>();
    }
}
