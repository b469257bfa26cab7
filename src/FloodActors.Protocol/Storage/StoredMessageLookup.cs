using System.Diagnostics.CodeAnalysis;
using FloodActors.Log;

namespace FloodActors.Storage;

/// <summary>
/// Searches the store for messages that a peer requested (IWANT) but that are no longer in memory.
/// <para>
/// The search covers only the range between the peer's cursor and the last announced position, because the peer can
/// request only ids that were announced to it.
/// </para>
/// </summary>
internal sealed class StoredMessageLookup(StoredLog storedLog, SharedNodeContext shared)
{
    private readonly Queue<FloodMessage> _found = new();
    private HashSet<MessageId> _wanted = [];
    private HashSet<MessageId> _sought = [];
    private PendingRangeRead? _search; // the read for the next page of the current search
    private long _first = long.MaxValue;
    private bool _isInFlight;
    private bool _isTruncated;
    private long _notBefore;

    /// <summary>The number of messages that are being searched for, or were found and not yet sent.</summary>
    public int Count => _wanted.Count + _found.Count + _sought.Count;

    /// <summary>The number of messages not found. The caller resets this counter and <see cref="Deleted"/>.</summary>
    public int Missing { get; set; }

    /// <summary>
    /// How many of the <see cref="Missing"/> messages were deleted by retention. The others were most likely not found
    /// because the peer had already acknowledged them.
    /// </summary>
    public int Deleted { get; set; }

    /// <summary>Adds a message to search for.</summary>
    /// <param name="id">The message id.</param>
    /// <param name="position">
    /// The message's position, or a negative value if unknown. A known position extends the search backwards, because
    /// the cursor of a lagging peer may have skipped past it.
    /// </param>
    public void Want(in MessageId id, long position)
    {
        _wanted.Add(id);
        if (position >= 0) _first = Math.Min(_first, position);
    }

    /// <summary>Dequeues a message that was found.</summary>
    public bool TryDequeue([MaybeNullWhen(false)] out FloodMessage message) => _found.TryDequeue(out message);

    /// <summary>
    /// Starts or continues searching the store for the requested messages, unless a store read is already in flight.
    /// </summary>
    /// <param name="from">The log position up to which the peer has acknowledged messages.</param>
    /// <param name="before">The log position up to which message ids have been announced to the peer.</param>
    /// <param name="gone">Receives the ids that are not found.</param>
    public void Search(long from, long before, List<MessageId> gone)
    {
        // Read the next page only after the messages found so far have been sent, so that at most one page per peer is
        // in memory.
        if (_isInFlight || _found.Count > 0 || shared.Now < _notBefore) return;
        if (_search is null)
        {
            if (_wanted.Count == 0) return;
            (_sought, _wanted, _isTruncated) = (_wanted, [], false);
            _search = new PendingRangeRead(
                Math.Min(from, _first), before, (request, page) => OnPage(request, page, gone)) { Wanted = _sought };
            _first = long.MaxValue;
        }
        _isInFlight = true;
        storedLog.RequestRead(_search);
    }

    private void OnPage(PendingRangeRead request, LogRangePage? page, List<MessageId> gone)
    {
        _isInFlight = false;
        if (page is null)
        {
            _notBefore = shared.Now + StoredLogReader.RetryMs;
            return;
        }
        foreach (var message in page.Messages)
            if (_sought.Remove(message.Id)) _found.Enqueue(message);
        _isTruncated |= page.From > request.From && request.From < storedLog.Stored;
        _search = page.Next < request.Before && _sought.Count > 0 ? request with { From = page.Next } : null;
        if (_search is not null)
        {
            if (_found.Count > 0) return;
            _isInFlight = true;
            storedLog.RequestRead(_search);
            return;
        }
        gone.AddRange(_sought);
        Missing += _sought.Count;
        if (_isTruncated) Deleted += _sought.Count;
        _sought = [];
    }
}
