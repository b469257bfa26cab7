using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <summary>
/// Recognizes the duplicates whose content ids a node with a store has forgotten. A store can hold more messages than
/// the deduplication window, and another store may offer all of them, so old messages are identified by their origin
/// and number.
/// </summary>
internal sealed class HistoryDeduplicator(
    FloodSettings settings, LogSummary summary, FloodLog log, GapDetector gaps, SharedNodeContext shared)
{
    /// <summary>
    /// A pushed message that is younger than this is judged by its id alone. Numbers are not authenticated, so a peer
    /// could otherwise suppress live traffic by forging the numbers that an origin is about to use.
    /// </summary>
    private const long LiveMs = 1000;

    private readonly TopicRules _topics = TopicRules.Of(settings);

    // The version vector of the previous run, until this run has synced with a store.
    private Dictionary<ulong, long>? _restoredVector;
    private long _restoredEnd;

    private bool MayHaveForgottenIds => log.End >= settings.SeenMaxCount / 2;

    /// <summary>Takes the end of the stored log. Call after the version vector has been restored.</summary>
    public void Restore(long logEnd) => (_restoredVector, _restoredEnd) = (CurrentVector(), logEnd);

    public void OnConnected(Peer peer) =>
        peer.History.SyncedNumbers = MayHaveForgottenIds ? _restoredVector ?? CurrentVector() : null;

    public void OnAppended(FloodMessage message) => summary.Add(message);

    public void OnSyncedWithStore() => _restoredVector = null;

    /// <summary>
    /// Records the number of a message with a known id, which may be an equal value of another origin.
    /// </summary>
    public void OnDuplicate(in ReceivedRecord entry)
    {
        if (entry.Number > 0) summary.Numbers.Add(entry.Author.Incarnation, entry.Number, entry.Number);
    }

    /// <summary>True if a message must be dropped as a duplicate, even though its id may be unknown.</summary>
    public bool IsDuplicate(in ReceivedRecord entry, Peer from)
    {
        var isLive = entry.Type != RecordType.Answer && !entry.Age.IsCold
            && shared.AgeOf(entry.PublishedAtMs(shared.UptimeMs)) < LiveMs;
        // A restarted node has lost the messages that it does not store, and may get them again.
        if (isLive || !MayHaveForgottenIds || _topics.IsUnstored(entry.Header.Span)) return false;
        // The numbers of earlier runs can include messages that the store lacks. Ids are exact, so they decide about a
        // message that is not cold, until this run may have evicted the newest restored ids.
        if (!entry.Age.IsCold && log.End - _restoredEnd <= settings.SeenMaxCount / 2) return false;
        if (summary.Numbers.Contains(entry.Author.Incarnation, entry.Number)) return true;
        // A number does not identify a value that several origins can append, and earlier builds stored no numbers.
        // Such a message is certain to be new only if it follows what this node had synced.
        return entry.Age.IsCold && from.History.SyncedNumbers is { } synced
            && entry.Number <= synced.GetValueOrDefault(entry.Author.Incarnation)
            && (entry.Number == 0 || NonceEnvelope.NonceOf(entry.Header.Span, entry.Kind, entry.Body.Span) is null);
    }

    private Dictionary<ulong, long> CurrentVector() =>
        gaps.VectorSince(0).ToDictionary(entry => entry.Origin, entry => entry.Number);
}
