using FloodActors.Log;
using FloodActors.Peers;

namespace FloodActors.Nodes;

/// <summary>
/// The outstanding <c>WhenConnected</c>, <c>WhenCaughtUp</c> and <c>Flush</c> calls. A call ends with its result, with
/// <see cref="RemoveCaller"/>, or when the node stops.
/// </summary>
internal sealed class PendingApiCalls(NodeServices node, Dialer dialer)
{
    private readonly List<(Func<bool> Holds, ICompletion<bool> Answer)> _conditions = [];
    private readonly List<PendingFlush> _flushes = [];

    public int Count => _conditions.Count + _flushes.Count;

    /// <summary>
    /// The number of pending flushes examined so far. Performance tests use it to check algorithmic complexity.
    /// </summary>
    public long Walked { get; private set; }

    /// <summary>Completes when at least <paramref name="count"/> links are up.</summary>
    public void WhenConnected(int count, ICompletion<bool> answer)
    {
        _conditions.Add((() => node.Links.UpCount >= count, answer));
        CompleteConditions();
    }

    /// <summary>
    /// Completes when this node has caught up and has finished the initial sync with every currently linked peer.
    /// </summary>
    public void WhenCaughtUp(ICompletion<bool> answer)
    {
        var now = node.At.Now;
        _conditions.Add((() => node.State.CatchUp.HasCaughtUpWithPeersAt(now), answer));
        CheckCaughtUp();
    }

    /// <summary>
    /// Checks again whether this node has received its peers' existing messages (the initial sync). Called when a link
    /// or its sync state has changed, or time has passed.
    /// </summary>
    public void CheckCaughtUp()
    {
        dialer.Expected.CheckCaughtUp();
        CompleteConditions();
    }

    /// <summary>Completes the calls whose condition now holds.</summary>
    public void CompleteConditions()
    {
        if (_conditions.Count == 0) return;
        _conditions.RemoveAll(pending =>
        {
            if (!pending.Holds()) return false;
            pending.Answer.Complete(true);
            return true;
        });
    }

    /// <summary>
    /// Completes when every currently linked peer has acknowledged the messages that are now in the log, or is known
    /// not to receive them.
    /// </summary>
    public void Flush(ICompletion<FlushResult> answer)
    {
        var flush = CreateFlush(answer, node.State.Log.Next, node.State.Keys.Changes);
        if (dialer.Expected.ExpectsRecipients && node.Links.UpCount == 0)
            flush.Unacknowledged = node.State.Unacknowledged.Count();
        _flushes.Add(flush);
        UpdateFlushFlag();
    }

    /// <summary>
    /// Creates a wait for all currently linked peers to acknowledge everything up to the given log position and key
    /// change number.
    /// </summary>
    public PendingFlush CreateFlush(ICompletion<FlushResult> answer, long position, long keyChange) => new(
        position, keyChange, answer,
        node.Links.All.Where(link => link.IsUp).Select(link => new PeerFlushProgress(link.Peer!)));

    /// <summary>Completes the flushes that all peers have acknowledged.</summary>
    public void CompleteFlushes()
    {
        var done = 0;
        // Stop at the first unfinished flush. Later flushes wait for later log positions, so they cannot be finished
        // either.
        for (; done < _flushes.Count; done++)
        {
            var pending = _flushes[done];
            pending.RecordAcked();
            if (!pending.IsDone) break;
            pending.Complete();
        }
        Walked += done + 1;
        if (done == 0) return;
        _flushes.RemoveRange(0, done);
        UpdateFlushFlag();
    }

    /// <summary>Records the outcome of a peer whose link has ended and can deliver no more acknowledgements.</summary>
    public void OnDisconnected(Peer peer, bool hasLeft)
    {
        foreach (var pending in _flushes) pending.LinkEnded(peer, hasLeft);
    }

    /// <summary>Removes a caller that has stopped waiting.</summary>
    public void RemoveCaller(object answer)
    {
        _conditions.RemoveAll(pending => ReferenceEquals(pending.Answer, answer));
        _flushes.RemoveAll(pending => pending.Completions.RemoveAll(a => ReferenceEquals(a, answer)) > 0
            && pending.Completions.Count == 0);
        UpdateFlushFlag();
    }

    /// <summary>Fails all callers because the node has stopped.</summary>
    public void FailAll(string why)
    {
        foreach (var (_, answer) in _conditions) answer.Abort(why);
        foreach (var pending in _flushes)
            foreach (var answer in pending.Completions) answer.Abort(why);
        _conditions.Clear();
        _flushes.Clear();
        UpdateFlushFlag();
    }

    private void UpdateFlushFlag()
    {
        var shared = node.State.Shared;
        shared.PendingWork = _flushes.Count > 0
            ? shared.PendingWork | PendingWork.CompleteFlushes : shared.PendingWork & ~PendingWork.CompleteFlushes;
    }
}
