namespace FloodActors.Subscriptions;

/// <summary>Tracks the batches that a pool has forwarded, until every routee has processed its part of them.</summary>
/// <remarks>One round of probes runs at a time, and confirms all batches that were added before it began.</remarks>
/// <param name="pool">The mailbox of the subscribed actor.</param>
/// <param name="reportLosses">Reports the messages of routees that have stopped, before they are forgotten.</param>
internal sealed class ForwardedBacklog(SubscriberMailbox pool, Func<Task> reportLosses)
{
    /// <summary>Without a pause, each message of a slow publisher would cost a probe for every routee.</summary>
    private static readonly TimeSpan RoundInterval = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private Batches? _probed;
    private Batches? _waiting;
    private bool _isProbing;

    /// <summary>The start of the oldest unconfirmed batch, or null.</summary>
    public (long Position, long KeyChange)? Start
    {
        get
        {
            lock (_gate) return (_probed ?? _waiting)?.Start;
        }
    }

    /// <summary>Adds a batch that has been sent, and returns the accounted size of all unconfirmed batches.</summary>
    public long Add((long Position, long KeyChange)? start, long bytes)
    {
        lock (_gate)
        {
            _waiting = new Batches(_waiting?.Start ?? start, (_waiting?.Bytes ?? 0) + bytes);
            if (!_isProbing) _ = Task.Run(ProbeAsync);
            _isProbing = true;
            return (_probed?.Bytes ?? 0) + _waiting.Bytes;
        }
    }

    private async Task ProbeAsync()
    {
        while (TryBeginRound())
        {
            var workers = await pool.FindWorkersAsync().ConfigureAwait(false);
            await Task.WhenAll(workers.Select(worker => worker.WhenProcessedAsync())).ConfigureAwait(false);
            // If the routees have stopped with their pool, the batches stay unconfirmed for the next run.
            if (!await pool.WhenProcessedAsync().ConfigureAwait(false)) return;
            await reportLosses().ConfigureAwait(false);
            lock (_gate) _probed = null;
            await Task.Delay(RoundInterval).ConfigureAwait(false);
        }
    }

    private bool TryBeginRound()
    {
        lock (_gate)
        {
            (_probed, _waiting) = (_waiting, null);
            return _isProbing = _probed is not null;
        }
    }

    private sealed record Batches((long Position, long KeyChange)? Start, long Bytes);
}
