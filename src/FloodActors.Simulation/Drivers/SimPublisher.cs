using FloodActors.Nodes;

namespace FloodActors.Simulation;

/// <summary>A loop that awaits each publish. It appends one message per millisecond unless it is paused.</summary>
internal sealed class SimPublisher(SimNode node)
{
    /// <summary>How far the loop may run ahead of a node that stands still.</summary>
    private const int MaxQueued = 8;

    private readonly Queue<SimulatedAppend> _waiting = new();
    private readonly Dictionary<PublisherKind, long> _pausedUntil = [];
    private readonly Dictionary<PublisherKind, long> _waitsMs = [];
    private readonly Dictionary<PublisherKind, long> _waitsUntil = []; // the limits of the current call
    private readonly LightPublisherFilter _lightPublishers = new();
    private bool _isBulkPaused;

    /// <summary>The total time for which a message has waited for a pause to end.</summary>
    public long PausedMs { get; private set; }

    public void Pause(PublisherKind publishers, long durationMs) =>
        (_pausedUntil[publishers], _waitsMs[publishers]) = (node.Now + durationMs, durationMs);

    /// <inheritdoc cref="INodeDriver.DelayCalls"/>
    public void DelayCalls(PublisherKind publishers, long durationMs)
    {
        if (_waitsUntil.GetValueOrDefault(publishers) > node.Now + FlowController.BriefPauseMs)
            _waitsUntil[publishers] = node.Now;
        _pausedUntil[publishers] = node.Now + durationMs;
        _waitsMs[publishers] = Math.Min(durationMs, FlowController.BriefPauseMs);
    }

    /// <summary>How long a caller that arrives now waits at most, if the node keeps extending the pause.</summary>
    public long WaitLimitOf(PublisherKind publishers) =>
        _waitsMs.GetValueOrDefault(publishers) is <= FlowController.BriefPauseMs and var ms ? ms : int.MaxValue;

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
        {
            _waitsUntil.Clear();
            node.World.Users.Append(_waiting.Dequeue(), AppendCallerKind.Other, then: null);
        }
        if (_waiting.Count > 0) node.World.Later(1000, Step);
    }

    private bool IsPaused(PublisherKind publishers)
    {
        if (PauseOf(publishers) == 0) return false;
        _waitsUntil.TryAdd(publishers, node.Now + WaitLimitOf(publishers));
        return node.Now < _waitsUntil[publishers];
    }
}
