using FloodActors.Groups.Records;

namespace FloodActors.Groups.Ledger;

/// <summary>A group's record in the log, as every reader except the group's members sees it.</summary>
/// <param name="GroupId">The <see cref="GroupDefinition.Id"/>.</param>
/// <param name="Node">The name of the author's node.</param>
/// <param name="Content">What the record says.</param>
internal readonly record struct LoggedRecord(string GroupId, string Node, GroupMessage Content)
{
    /// <summary>
    /// Reads a record of a selected group. Returns null for another group's record, and for an invalid one, which
    /// changes nothing because the group's members skip it too. They also count and log it.
    /// </summary>
    public static LoggedRecord? Read(FloodMessage message, Func<string, bool> selectsGroup)
    {
        if (ConsumerGroupKeyFormat.GroupIdIn(message.Body.Span) is not { } id || !selectsGroup(id)) return null;
        try
        {
            var envelope = GroupMessageCodec.Parse(message.Body.Span);
            return envelope.Name == id && GroupMessageCodec.Decode(envelope) is { } content
                ? new(id, envelope.Node, content) : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>The messages that the record reports as finished.</summary>
    public IEnumerable<MessageId> Finished => Content is WorkCompleted done ? done.Ids.Concat(done.ContentIds) : [];

    /// <summary>The messages whose state or history the record changes.</summary>
    public IEnumerable<MessageId> Concerned => Content switch
    {
        AttemptsRecorded recorded => recorded.Attempts.Select(attempt => attempt.Id),
        RetryRequested retry => retry.Requests.Select(request => request.Message),
        WorkDeadLettered dead => [dead.Id],
        CancellationRequested request => [request.Id],
        DelayEnded ended => [ended.Id],
        _ => Finished,
    };
}
