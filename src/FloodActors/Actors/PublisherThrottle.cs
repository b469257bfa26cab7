using System.Diagnostics;
using FloodActors.Nodes;
using FloodActors.Subscriptions;

namespace FloodActors.Actors;

/// <summary>Applies the pauses of <see cref="FlowController"/> to callers, and measures their waiting time.</summary>
internal sealed class PublisherThrottle
{
    private readonly PublisherGate[] _gates = [new(), new(), new()];
    private readonly LightPublisherFilter _lightPublishers = new();
    private long _waitedTicks;

    /// <summary>True if <see cref="WaitAsync"/> would not wait.</summary>
    public bool IsOpen => GateOf(PublisherKind.Paced).Opened.IsCompleted && BulkPause.IsCompleted;

    /// <summary>The sum of all finished waits.</summary>
    public TimeSpan Waited => new(Interlocked.Read(ref _waitedTicks));

    private Task BulkPause => GateOf(PublisherKind.Bulk).Opened;

    public PublisherGate GateOf(PublisherKind publishers) => _gates[(int)publishers];

    /// <summary>Delays the caller of an append. The message is published, so cancellation only ends the wait.</summary>
    public async Task WaitAsync(AppendRequest request, CancellationToken cancellation)
    {
        var startedAt = Stopwatch.GetTimestamp();
        var paced = GateOf(PublisherKind.Paced).WaitOnePauseAsync(cancellation);
        if (!BulkPause.IsCompleted && HandlerCall.Current?.TryCountReaction() != true
            && !_lightPublishers.TryPass(
                MessageHeader.TopicOf(request.Header), request.AccountedSize, Environment.TickCount64))
        {
            await GateOf(PublisherKind.Bulk).WaitAsync()
                .WaitAsync(TimeSpan.FromMilliseconds(FlowController.MaxBulkPauseMs), cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        await paced.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Add(ref _waitedTicks, Stopwatch.GetElapsedTime(startedAt).Ticks);
    }
}
