using System.Data;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Runs an <see cref="InboxAttempt"/> with the options of one registered inbox, and logs and counts its outcome.
/// </summary>
internal sealed class InboxRunner
{
    /// <summary>Covers a store that deletes late, and the difference between two instances' clocks.</summary>
    private static readonly TimeSpan RetentionMargin = TimeSpan.FromDays(7);

    private readonly RunningHandlers _handlers;
    private readonly string _floodName;
    private readonly FloodInboxOptions _options;
    private readonly InboxMetrics _metrics = new();

    public InboxRunner(IServiceProvider root, string floodName, FloodInboxOptions options)
    {
        (_handlers, _floodName, _options) = (root.GetRequiredService<RunningHandlers>(), floodName, options);
        Coverage = new InboxCoverage(root.GetServices<HandlerRegistration>(), floodName, options);
        Logger = root.GetRequiredService<ILoggerFactory>().CreateLogger("FloodActors.EntityFrameworkCore.Inbox");
    }

    public InboxCoverage Coverage { get; }

    public ILogger Logger { get; }

    public SqliteWriterQueue Writers { get; } = new();

    public TimeSpan LockTimeout => _options.LockTimeout;

    private Flood Flood => field ??= _handlers.FloodOf(_floodName, StepInbox.Description);

    private long RetentionMs =>
        (long)(_options.Retention ?? RetentionMargin + Flood.Settings.RepeatHorizon).TotalMilliseconds;

    public void StartMetrics() => _metrics.Start(Flood, Coverage.Names.Select(Coverage.ConsumerOf));

    public void StopMetrics() => _metrics.Stop();

    public async Task<InboxResult> RunAsync(InboxDelivery delivery, InboxWork work)
    {
        var (consumer, message) = (Coverage.ConsumerOf(delivery.Name), delivery.Message);
        var receipt = new FloodInboxReceipt
        {
            Id = FloodInboxReceipt.KeyOf(consumer, message.Id, message.Topic, message.Key, work.Step),
            Consumer = consumer,
            MessageId = message.Id.ToString(),
            ExpiresAtUnixMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + RetentionMs,
            Nonce = Random.Shared.Next(),
        };
        var result = await new InboxAttempt(work, receipt, Writers, Logger)
            .RunAsync(LockTimeout, delivery.Cancellation).ConfigureAwait(false);
        if (result.Outcome == InboxOutcome.Duplicate) _metrics.OnDuplicate(consumer);
        if (result.Outcome == InboxOutcome.Held)
            Logger.ReceiptHeld(work.Context.GetType().Name, message.Id, consumer, LockTimeout);
        return result;
    }
}

/// <summary>The delivery of one message to a handler.</summary>
/// <param name="Name">The name of the handler's group or durable subscription.</param>
/// <param name="Message">The message.</param>
/// <param name="Cancellation">The cancellation token that was passed to the handler.</param>
internal sealed record InboxDelivery(string Name, FloodMessage Message, CancellationToken Cancellation);

/// <summary>
/// A handler's database work, which commits in one transaction with its <see cref="FloodInboxReceipt"/>.
/// </summary>
/// <param name="Context">The context that runs the transaction.</param>
/// <param name="Step">The step's name, or null.</param>
/// <param name="IsolationLevel">The isolation level of the transaction.</param>
/// <param name="RunAsync">The application's code.</param>
/// <param name="RequireSaved">Runs after the application's code, and throws if the context has unsaved changes.</param>
internal sealed record InboxWork(
    DbContext Context, string? Step, IsolationLevel IsolationLevel, Func<Task> RunAsync, Action RequireSaved);
