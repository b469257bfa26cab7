using System.Text.Json.Serialization.Metadata;
using System.Threading.Channels;
using Akka.Event;
using FloodActors.Presence;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Tells the relay of commits. The running relay answers a query that has the name of its task, so a notification
/// enters no log or store. Commits during a query share the next one. The relay's poll covers a lost notification.
/// </summary>
internal sealed class RelayWaker
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(1);
    private static readonly JsonTypeInfo<bool> Json = WakeUpJson.Default.Boolean;

    private readonly Channel<bool> _commits = CreateSignal();
    private readonly Channel<bool> _wakeUps = CreateSignal();

    /// <summary>The name of the relay's singleton task; null until the outbox's identity has been read.</summary>
    public string? RelayName { get; set; }

    /// <summary>Reports a commit on this instance. The call neither blocks nor throws.</summary>
    public void Wake() => _commits.Writer.TryWrite(true);

    /// <summary>Forwards commits until the flood ends, so that the last requests of a stop are covered too.</summary>
    public void Start(Flood flood)
    {
        BackgroundWork.AfterEnd(flood, () => _commits.Writer.TryComplete());
        BackgroundWork.Start(flood, "wake the outbox relay", async () =>
        {
            await foreach (var _ in _commits.Reader.ReadAllAsync().ConfigureAwait(false))
            {
                if (RelayName is not { } name) continue;
                try
                {
                    await flood.AskAllAsync(name, true, QueryTimeout, Json, Json).ConfigureAwait(false);
                }
                catch (InvalidOperationException e)
                {
                    flood.Log.Debug("Failed to wake {Relay}, which will poll instead: {Reason}", name, e.Message);
                }
            }
        });
    }

    /// <summary>Receives the notifications of all instances, until the result is disposed of.</summary>
    public Task<IAsyncDisposable> ListenAsync(Flood flood) =>
        flood.AnswerAsync(RelayName!, _ => Task.FromResult(_wakeUps.Writer.TryWrite(true)), Json, Json);

    /// <summary>Waits for a notification that has arrived since the last call, or for the timeout.</summary>
    public async Task WaitAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        wait.CancelAfter(timeout);
        Task woken = _wakeUps.Reader.ReadAsync(wait.Token).AsTask();
        await woken.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
    }

    private static Channel<bool> CreateSignal() =>
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
}
