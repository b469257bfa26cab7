using System.Diagnostics.CodeAnalysis;
using FloodActors.Log;

namespace FloodActors.Storage;

/// <summary>Reads a subscription's dead letters from the store for redelivery.</summary>
internal sealed class DeadLetterReader(
    StoredLog storedLog, SharedNodeContext shared, (string Name, string? Topic) subscriber,
    params DeadLetterCause[] causes)
{
    private readonly Queue<DeadLetterEntry> _found = new();
    private long _next;
    private bool _isReadPending;
    private long _notBefore;

    /// <summary>True once all entries have been read.</summary>
    public bool IsDone { get; private set; }

    /// <summary>
    /// True while a read from the store is in progress. The subscription's other messages wait for that read.
    /// <para>False after a failed read, so that an unreadable store does not block delivery.</para>
    /// </summary>
    public bool IsReading
    {
        get
        {
            if (_found.Count == 0) RequestPage();
            return _isReadPending && _notBefore == 0;
        }
    }

    /// <summary>Returns the next buffered entry, or starts a read and returns false.</summary>
    public bool TryDequeue([NotNullWhen(true)] out DeadLetterEntry? deadLetter)
    {
        if (_found.TryDequeue(out deadLetter)) return true;
        RequestPage();
        return false;
    }

    private void RequestPage()
    {
        if (IsDone || _isReadPending || shared.Now < _notBefore) return;
        _isReadPending = true;
        storedLog.RequestRead(new PendingRangeRead(_next, long.MaxValue, OnPage)
        {
            DeadLetters = new DeadLetterQuery(subscriber.Name, subscriber.Topic, causes),
        });
    }

    private void OnPage(PendingRangeRead request, LogRangePage? page)
    {
        _isReadPending = false;
        if (page is null)
        {
            _notBefore = shared.Now + StoredLogReader.RetryMs;
            return;
        }
        (_next, _notBefore) = (page.Next, 0);
        foreach (var deadLetter in page.DeadLetters!.Messages) _found.Enqueue(deadLetter);
        foreach (var defect in page.DeadLetters.Defects) shared.LogWarning(defect);
        IsDone = page.DeadLetters.Messages.Count == 0;
    }
}
