namespace FloodActors.Groups;

/// <summary>The messages and retry requests that a member knows to be finished.</summary>
/// <remarks>
/// Members identify a message by its id, but record progress by its sequence id (origin and number), because content
/// ids form no ranges. With <c>message-id = sequence</c> the two are equal. With content ids, a value that two nodes
/// append is one message with two sequence ids, and a message from an earlier build may have none. A completion
/// record therefore names the content id too, and each member then adds the sequence id of its own copy.
/// </remarks>
internal sealed class FinishedMessageSet
{
    /// <summary>The set remembers at least this many of the latest content ids, and at most twice as many.</summary>
    public const int RecentContentIds = 100_000;

    private HashSet<MessageId> _recent = [];
    private HashSet<MessageId> _older = [];
    private bool _hasRoomForContentIds = true;

    /// <summary>
    /// The part of the set that checkpoints hold: sequence ids, and the content ids of former dead letters and of
    /// messages without a number.
    /// </summary>
    public MessageIdRangeSet Ranges { get; } = new();

    /// <summary>
    /// Returns the id under which a checkpoint can list a copy of a message. A copy without a number is listed under
    /// its content id, or not at all (null) once half of the room for content ids is used. An earlier build's backlog
    /// could otherwise fill the memory, and displace the ids of former dead letters.
    /// </summary>
    public MessageId? CheckpointIdOf(MessageId id, MessageId sequenceId)
    {
        if (sequenceId.Low != 0) return sequenceId;
        _hasRoomForContentIds = _hasRoomForContentIds && Ranges.ContentIdCount < MessageIdRangeSet.MaxContentIds / 2;
        return _hasRoomForContentIds ? id : null;
    }

    public bool Contains(MessageId id) => Ranges.Contains(id) || _recent.Contains(id) || _older.Contains(id);

    /// <summary>Adds an id to <see cref="Ranges"/>. Returns true if it was not there yet.</summary>
    public bool Add(MessageId id) => Ranges.Add(id);

    /// <summary>Remembers a content id in memory only.</summary>
    public void AddContentId(MessageId id)
    {
        if (!_recent.Add(id) || _recent.Count < RecentContentIds) return;
        (_recent, _older) = (_older, _recent);
        _recent.Clear();
    }

    /// <summary>Returns whether a message is finished under either id, and if so adds its sequence id.</summary>
    public bool Match(MessageId id, MessageId sequenceId)
    {
        if (sequenceId == id || sequenceId.Low == 0) return Contains(id);
        if (Contains(id)) Ranges.Add(sequenceId);
        return Ranges.Contains(sequenceId);
    }
}
