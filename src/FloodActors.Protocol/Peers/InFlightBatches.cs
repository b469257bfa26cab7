using FloodActors.Keys;
using FloodActors.Wire;

namespace FloodActors.Peers;

/// <summary>
/// The batches sent to a peer over one link and not yet acknowledged. The link acknowledges by batch number, and this
/// class maps numbers back to log positions and key changes.
/// <para>
/// The class is also the second flow-control window: it limits the log bytes that the peer has not ingested. Messages
/// held back at the peer no longer occupy the link's own window, so responses can still get through.
/// </para>
/// </summary>
/// <param name="slot">The peer's bit index in each key's set of peers that have its value.</param>
internal sealed class InFlightBatches(int slot)
{
    /// <summary>The bytes that flow control adds to the size of each message or announced message id.</summary>
    public const int EntryOverhead = LinkRecord.EntryOverheadBytes;

    /// <summary>The bytes that flow control adds to the size of each batch.</summary>
    public const int BatchOverhead = 256;

    /// <summary>
    /// When this many batches are in flight, further batches without log messages are merged to bound memory. A peer
    /// that waits for a missing message can receive keyed values for a long time without acknowledging them.
    /// </summary>
    private const int MaxBatches = 256;

    /// <summary>
    /// The maximum number of unacknowledged keyed values that the peer is assumed to have. Values beyond this limit are
    /// not tracked, and may be sent twice.
    /// </summary>
    private const int MaxMarkedValues = 16_384;

    /// <summary>A queue with a smaller capacity than this is not trimmed.</summary>
    private const int TrimThreshold = 256;

    private readonly Queue<CumulativeBatchTotals> _batches = new();
    private readonly Queue<(KeyEntry Entry, long Version)> _markedValues = new();
    private CumulativeBatchTotals _sent; // running totals; Number is that of the last batch
    private CumulativeBatchTotals _newest; // the last batch, not yet in the queue
    private CumulativeBatchTotals _acked;
    private long _closedWeight; // the total weight at the end of the last batch
    private int _windowLimit;
    private long _lastWithKeys; // the number of the last batch with keyed values

    /// <summary>
    /// The maximum number of bytes of log messages that may be unacknowledged. The assigned value is a minimum; the
    /// limit grows with the link's flow-control window.
    /// </summary>
    public int Limit
    {
        get => Math.Max(field, _windowLimit);
        set;
    } = int.MaxValue;

    /// <summary>The number of the last batch; 0 before the first.</summary>
    public long Last => _sent.Number;

    public bool HasCapacity => _sent.Weight - _acked.Weight < Limit;

    /// <summary>True if log data was added since the last batch.</summary>
    public bool HasNewLogData => _sent.Weight > _closedWeight;

    /// <summary>True if keyed values were added since the last batch.</summary>
    public bool HasNewKeys => _lastWithKeys > Last;

    /// <summary>True if keyed values are in flight.</summary>
    public bool HasKeys => _lastWithKeys > _acked.Number;

    /// <summary>
    /// The key change number up to which the peer has acknowledged, or did not need, every change to the key-value map.
    /// </summary>
    public long KeysAcked => _acked.Keys;

    /// <summary>
    /// Returns how many bytes the receiver may hold back for causal ordering, given the link's flow-control window.
    /// </summary>
    public static int LimitOf(int window) => 2 * window;

    /// <summary>
    /// Adjusts the limit on unacknowledged log bytes after the link's flow-control window has changed.
    /// </summary>
    public void OnWindowChanged(int window) => _windowLimit = LimitOf(window);

    public static long WeightOf(FloodMessage message) =>
        message.Encoded.Length + (message.Header?.Length ?? 0) + EntryOverhead;

    public static long WeightOf(in ReceivedRecord entry) => entry.IsAnnouncement
        ? (long)entry.IdCount * EntryOverhead : entry.Body.Length + entry.Header.Length + EntryOverhead;

    /// <summary>
    /// Counts the size in bytes of a log message or another ordered record towards the current batch.
    /// </summary>
    public void Add(long weight) => _sent.Weight += weight;

    /// <summary>Adds a keyed value to the current batch.</summary>
    public void Add(KeyEntry entry)
    {
        _lastWithKeys = Last + 1;
        if (_markedValues.Count >= MaxMarkedValues) return;
        entry.MarkKnown(slot);
        _markedValues.Enqueue((entry, entry.Version));
        _sent.MarkedValues++;
    }

    /// <summary>Closes the current batch and gives it the next number.</summary>
    /// <param name="log">The log position that the peer reaches by acknowledging the batch.</param>
    /// <param name="keys">
    /// The change number up to which all keys are sent or need no sending; null if unchanged.
    /// </param>
    public void CloseBatch(long log, long? keys)
    {
        var hasLog = log > _sent.Log;
        if (hasLog) _sent.Weight += BatchOverhead;
        if (_newest.Number > 0 && (hasLog || _batches.Count < MaxBatches)) _batches.Enqueue(_newest);
        (_sent.Number, _sent.Log, _sent.Keys) = (Last + 1, log, keys ?? _sent.Keys);
        _newest = _sent;
        _closedWeight = _sent.Weight;
    }

    /// <summary>
    /// Lowers the log position of the batches so far, which had no log entries. Otherwise their acknowledgements would
    /// cover messages that are sent later.
    /// </summary>
    public void Rewind(long log)
    {
        _sent.Log = _newest.Log = _acked.Log = log;
        for (var left = _batches.Count; left > 0; left--) _batches.Enqueue(_batches.Dequeue() with { Log = log });
    }

    /// <summary>
    /// Acknowledges all batches up to a number. Returns the peer's resulting log position, or 0 if unknown.
    /// </summary>
    public long OnAck(long number)
    {
        while (_newest.Number > 0)
        {
            var isOlder = _batches.TryPeek(out var batch);
            if (!isOlder) batch = _newest;
            if (batch.Number > number) break;
            for (var marked = _acked.MarkedValues; marked < batch.MarkedValues; marked++) _markedValues.Dequeue();
            _acked = batch;
            if (isOlder) _batches.Dequeue();
            else _newest = default;
        }
        if (_markedValues.Count == 0 && _markedValues.Capacity > TrimThreshold) _markedValues.TrimExcess();
        return _acked.Log;
    }

    /// <summary>
    /// Stops assuming that the peer has the unacknowledged keyed values, because they may have been lost with the link.
    /// </summary>
    public void OnLinkLost()
    {
        foreach (var (entry, version) in _markedValues)
            if (entry.Version == version) entry.ClearKnown(slot);
        _markedValues.Clear();
    }

    /// <summary>The cumulative progress at the end of a batch.</summary>
    /// <param name="Number">The number that the link acknowledges.</param>
    /// <param name="Log">The log position.</param>
    /// <param name="Keys">The key change number.</param>
    /// <param name="Weight">The total accounted size of the log data sent, in bytes.</param>
    /// <param name="MarkedValues">The total number of values marked as known to the peer.</param>
    private record struct CumulativeBatchTotals(long Number, long Log, long Keys, long Weight, long MarkedValues);
}
