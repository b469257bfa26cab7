using FloodActors.Nodes;

namespace FloodActors.Simulation;

/// <summary>A loop that awaits each publish. It appends one message per millisecond unless it is paused.</summary>
internal sealed class SimPublisher(SimNode node)
{
    /// <summary>How far the loop may run ahead of a node that stands still.</summary>
    private const int MaxQueued = 8;

    private readonly Queue<SimulatedAppend> _waiting = new();
    private readonly Dictionary<PublisherKind, long> _pausedUntil = [];
    private readonly LightPublisherFilter _lightPublishers = new();
    private bool _isBulkPaused;

    /// <summary>The total time for which a message has waited for a pause to end.</summary>
    public long PausedMs { get; private set; }

    public void Pause(PublisherKind publishers, long durationMs) => _pausedUntil[publishers] = node.Now + durationMs;

    /// <summary>The remaining milliseconds of a pause, or 0.</summary>
    public long PauseOf(PublisherKind publishers) => Math.Max(0, _pausedUntil.GetValueOrDefault(publishers) - node.Now);

    public void Publish(SimulatedAppend append)
    {
        _waiting.Enqueue(append);
        if (_waiting.Count == 1) node.World.Later(1000, Step);
    }

    private void Step()
    {
        if (node.Process.HasEnded) return;
        var next = _waiting.Peek();
        _isBulkPaused = IsPaused(PublisherKind.Bulk)
            && (_isBulkPaused || !_lightPublishers.TryPass(topic: [], next.Size, node.Now));
        if (_isBulkPaused || IsPaused(PublisherKind.Paced) || IsPaused(next.Publisher!.Value)) PausedMs++;
        else if (!node.Process.IsFrozen || node.Queue.Count < MaxQueued)
            node.World.Users.Append(_waiting.Dequeue(), AppendCallerKind.Other, then: null);
        if (_waiting.Count > 0) node.World.Later(1000, Step);
    }

    private bool IsPaused(PublisherKind publishers) => PauseOf(publishers) > 0;
}
