using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Runs an inbox on one instance: checks its registration, and runs the attempts and the cleaner.</summary>
internal sealed class InboxService<TContext> : IHandlerInbox
    where TContext : DbContext
{
    private static readonly string Name = typeof(TContext).Name;
    private static readonly TimeSpan PostponementDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Covers a store that deletes late, and the difference between two instances' clocks.</summary>
    private static readonly TimeSpan RetentionMargin = TimeSpan.FromDays(7);

    private readonly IServiceProvider _root;
    private readonly string _floodName;
    private readonly FloodInboxOptions _options;
    private readonly InboxCoverage _coverage;
    private readonly InboxMetrics _metrics;
    private readonly ILogger _logger;
    private readonly Lazy<Task> _check;
    private readonly SqliteWriterQueue _writers = new();

    public InboxService(IServiceProvider root, string floodName, FloodInboxOptions options)
    {
        (_root, _floodName, _options) = (root, floodName, options);
        _coverage = new InboxCoverage(root.GetServices<HandlerRegistration>(), floodName, options);
        _metrics = new InboxMetrics(_coverage.Names.Select(name => _coverage.ConsumerOf(name) ?? name));
        _logger = root.GetRequiredService<ILoggerFactory>().CreateLogger("FloodActors.EntityFrameworkCore.Inbox");
        _check = new Lazy<Task>(CheckOnceAsync);
    }

    public static string Description => $"The inbox of {Name}";

    private Flood Flood => field ??= _root.GetRequiredService<RunningHandlers>().FloodOf(_floodName, Description);

    private long RetentionMs => (long)(_options.Retention?.TotalMilliseconds ?? RetentionMargin.TotalMilliseconds
        + Math.Max(Flood.Settings.StoreKeepFor.TotalMilliseconds, Flood.Settings.StoreKeepUnhandled.TotalMilliseconds));

    public Task CheckAsync() => _check.Value;

    public bool Covers(string flood, string name) => flood == _floodName && _coverage.Names.Contains(name);

    /// <summary>Starts the cleaner. The host starts without waiting for the database.</summary>
    public StopHandler Start()
    {
        if (!_coverage.Names.Any()) _logger.NothingCovered(Name);
        _metrics.Start(Flood);
        var stopping = new CancellationTokenSource();
        var cleaning = Task.Run(() => new ReceiptCleaner<TContext>(_root, _writers, _logger).RunAsync(stopping.Token));
        return async deadline =>
        {
            // Do not wait for the cancellation's callbacks, in which a driver may contact an unreachable database.
            _ = stopping.CancelAsync();
            await cleaning.WaitAsync(StopTimeout, deadline).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _metrics.Stop();
        };
    }

    public async Task HandleAsync(
        IServiceProvider scope, string name, FloodMessage message, Func<Task> handler, CancellationToken cancellation)
    {
        var consumer = _coverage.ConsumerOf(name);
        var receipt = new FloodInboxReceipt
        {
            Id = FloodInboxReceipt.KeyOf(consumer, message.Id, message.Topic, message.Key),
            Consumer = consumer,
            MessageId = message.Id.ToString(),
            ExpiresAtUnixMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + RetentionMs,
            Nonce = Random.Shared.Next(),
        };
        var outcome = await new InboxAttempt(scope.GetRequiredService<TContext>(), receipt, _writers, _logger)
            .RunAsync(handler, _options.LockTimeout, cancellation).ConfigureAwait(false);
        if (outcome == InboxOutcome.Duplicate) _metrics.OnDuplicate(consumer);
        if (outcome == InboxOutcome.Held) _logger.ReceiptHeld(Name, message.Id, consumer, _options.LockTimeout);
        // The message has no fault, and the holder may yet commit it, so the wait must not lead to a dead letter.
        if (outcome is InboxOutcome.Held or InboxOutcome.Contended)
            throw new RetryAfterException(PostponementDelay, "Another transaction holds the message's receipt.")
            {
                CountsAsAttempt = false,
            };
    }

    private async Task CheckOnceAsync()
    {
        var problem = _coverage.FindProblem() ?? FindRival() ?? await FindContextProblemAsync().ConfigureAwait(false);
        if (problem is not null) throw new FloodConfigurationException($"{Description} {problem}");
    }

    private string? FindRival() => (
        from other in _root.GetServices<IHandlerInbox>()
        from name in _coverage.Names
        where other != this && other.Covers(_floodName, name)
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
