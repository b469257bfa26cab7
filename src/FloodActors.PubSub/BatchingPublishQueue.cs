namespace FloodActors.PubSub;

/// <summary>
/// Publishes broadcasts to the flood in order, one flood message at a time. Broadcasts collect until
/// <see cref="StartPublishing"/> is called, and then share flood messages. <c>Tell</c> has no backpressure, so this
/// queue also absorbs bursts, and releases them as fast as the peers acknowledge them.
/// </summary>
internal sealed class BatchingPublishQueue(FloodTopic<SerializedBroadcast[]> topic, long maxQueuedBytes)
{
    /// <summary>An estimate of the memory that a queued message needs in addition to its encoding, in bytes.</summary>
    private const int OverheadBytes = 256;

    /// <summary>This many queued bytes fill their batches, so publishing starts without waiting for more.</summary>
    private const int StartThresholdBytes = 128 << 10;

    private static readonly TimeSpan PressureCheckInterval = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private readonly Queue<QueuedBroadcast> _waiting = new();

    // A larger broadcast is published alone, so that its rejection by flood.max-message-size drops no other.
    private readonly long _maxBatchBytes = Math.Min(16 << 10, topic.Flood.Settings.MaxMessageSize / 2);
    private long _queuedBytes;
    private bool _isPublishing;
    private volatile bool _isClosing;

    /// <summary>False when the queue is nearly full, so that a slow peer causes no drops for the other peers.</summary>
    private bool MayWaitForPeers => !_isClosing && Interlocked.Read(ref _queuedBytes) < maxQueuedBytes / 4 * 3;

    /// <param name="broadcast">The message.</param>
    /// <param name="onCompleted">Called on any thread: with null once published, or with the reason for a drop.</param>
    public void Enqueue(SerializedBroadcast broadcast, Action<string?> onCompleted)
    {
        if (Interlocked.Read(ref _queuedBytes) < maxQueuedBytes)
            Add(new(broadcast, BroadcastBatchCodec.SizeOf(broadcast), onCompleted));
        else
            onCompleted(
                $"{maxQueuedBytes >> 20} MiB of messages already wait for the flood. Publish more slowly, or raise "
                + "flood-pubsub.buffer-size.");
    }

    /// <summary>
    /// Completes a task when every earlier message has been published or dropped. After the flush has begun, the
    /// queue no longer waits for peers: the flood's leave does that, and reports what they lack.
    /// </summary>
    public void Flush(TaskCompletionSource completion)
    {
        _isClosing = true;
        Add(new(null, 0, _ => completion.TrySetResult()));
        StartPublishing();
    }

    /// <summary>Publishes the queued broadcasts, on the caller's thread until a publish has to wait.</summary>
    public void StartPublishing()
    {
        lock (_gate)
        {
            if (_isPublishing) return;
            _isPublishing = true;
        }
        _ = PublishUntilEmptyAsync();
    }

    private void Add(QueuedBroadcast entry)
    {
        var queuedBytes = Interlocked.Add(ref _queuedBytes, entry.Size + OverheadBytes);
        lock (_gate) _waiting.Enqueue(entry);
        if (queuedBytes >= StartThresholdBytes) StartPublishing();
    }

    private async Task PublishUntilEmptyAsync()
    {
        var batch = new List<QueuedBroadcast>();
        while (TryTakeBatch(batch))
        {
            SerializedBroadcast[] broadcasts =
                [.. batch.Where(e => e.Broadcast.HasValue).Select(e => e.Broadcast!.Value)];
            var published = broadcasts.Length == 0
                ? Task.CompletedTask : topic.PublishAsync(broadcasts, PublishOptions.InMemory);
            await published.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var dropReason = published.IsCompletedSuccessfully
                ? null : published.Exception?.InnerException?.Message ?? "The node has ended.";
            Interlocked.Add(ref _queuedBytes, -batch.Sum(entry => (long)entry.Size + OverheadBytes));
            foreach (var entry in batch) entry.OnCompleted(dropReason);

            var paced = topic.Flood.LinkPause;
            while (!paced.IsCompleted && MayWaitForPeers)
                await paced.WaitAsync(PressureCheckInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Replaces the list's contents with the next batch. If nothing waits, the queue becomes idle.</summary>
    private bool TryTakeBatch(List<QueuedBroadcast> batch)
    {
        batch.Clear();
        lock (_gate)
        {
            var bytes = 0L;
            while (_waiting.TryPeek(out var next) && (batch.Count == 0 || bytes + next.Size <= _maxBatchBytes))
            {
                batch.Add(_waiting.Dequeue());
                bytes += next.Size;
            }
            return _isPublishing = batch.Count > 0;
        }
    }

    /// <summary>A queued message. An entry without a broadcast marks the position of a flush.</summary>
    private readonly record struct QueuedBroadcast(
        SerializedBroadcast? Broadcast, int Size, Action<string?> OnCompleted);
}
