using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups;

/// <summary>
/// Gives access to a group's dead-letter queue from any node. If the node has a member of the group, calls go through
/// that member. Otherwise the class reads the replicated dead letters, and uses <see cref="GroupAdministration"/>.
/// </summary>
internal sealed class GroupDeadLetterQueue(Flood flood, string topic, string group) : DeadLetterQueue
{
    private readonly string _id = GroupDefinition.IdOf(topic, group);
    private readonly GroupAdministration _administration = new(flood, topic, group);

    protected override DeadLetterRows Rows => flood.DeadLetterRowsOf(group, topic);

    public override async Task<IReadOnlyList<DeadLetterSummary>> SummarizeAsync(
        MessageId? message, DeadLetterDetail detail)
    {
        // Prefer the local member's list. It also has the dead letters that are not replicated, and learns sooner which
        // ones are finished.
        Dictionary<MessageId, bool> isRetrying = [];
        var hasMember = TryEnterMember(
            member => isRetrying = IdsOf(member, message).ToDictionary(id => id, member.IsRetryingDeadLetter));
        var values = (await _administration.LoadAsync().ConfigureAwait(false)).DeadLetters
            .Where(value => message is null || value.Id == message).ToDictionary(value => value.Id, SummaryOf);
        if (!hasMember) return [.. values.Values];
        var copies = (await flood.SummarizeDeadLettersAsync(group, topic, message, detail).ConfigureAwait(false))
            .ToLookup(copy => copy.Id);
        return
        [
            .. isRetrying.Keys.Select(id => Merge(copies[id].LastOrDefault(), values.GetValueOrDefault(id)))
                .OfType<DeadLetterSummary>()
                .Select(dead => dead with
                {
                    Rank = dead.Since.UtcTicks, TieBreaker = (ulong)dead.Rank,
                    IsRetrying = dead.IsRetrying || isRetrying[dead.Id],
                }),
        ];
    }

    protected override async Task<List<MessageId>> IdsAsync(MessageId? message)
    {
        List<MessageId> ids = [];
        return TryEnterMember(member => ids.AddRange(IdsOf(member, message)))
            ? ids : await base.IdsAsync(message).ConfigureAwait(false);
    }

    protected override async Task ApplyAsync(IReadOnlySet<MessageId>? ids, DeadLetterCause change)
    {
        if (change == DeadLetterCause.Asked) flood.Services.Fences.ThrowIfStandby("A retry");
        var selected = ids?.ToList() ?? await IdsAsync(null).ConfigureAwait(false);
        if (change == DeadLetterCause.Asked && !TryEnterMember(member => member.RetryDeadLetters(selected)))
            await _administration.RetryAsync(selected).ConfigureAwait(false);
        if (change == DeadLetterCause.None && !TryEnterMember(member => member.DiscardDeadLetters(selected)))
            await _administration.DiscardAsync(selected).ConfigureAwait(false);
    }

    private static IEnumerable<MessageId> IdsOf(GroupMemberStateMachine member, MessageId? message) =>
        member.DeadLetterIds.Where(id => message is null || id == message);

    /// <summary>
    /// Combines a local copy with its replicated value. The times come from the value unless the copy has a later
    /// attempt, because a copy's times only say when this node wrote it.
    /// </summary>
    private static DeadLetterSummary? Merge(DeadLetterSummary? copy, DeadLetterSummary? value) =>
        copy is null || value is null ? copy ?? value : copy with
        {
            Since = value.Since, LastFailure = (copy.Attempts > value.Attempts ? copy : value).LastFailure,
            InMemory = copy.InMemory ?? value.InMemory,
        };

    /// <summary>Runs an action on the local member. Returns false if this node has no running member.</summary>
    private bool TryEnterMember(Action<GroupMemberStateMachine> action)
    {
        var isRunning = false;
        flood.Services.Members.Find(_id)?.Enter(member =>
        {
            isRunning = member is { HasJoined: true, IsStopped: false };
            if (isRunning) action(member);
        });
        return isRunning;
    }

    private DeadLetterSummary SummaryOf(DeadLetterDto value) =>
        new(value.Id, value.Reason, value.Attempts, value.Since, value.LastFailure ?? value.Since, value.Message.Length)
        {
            Rank = value.Since.UtcTicks, TieBreaker = new(value.SequenceId.High, value.SequenceId.Low),
            InMemory = () => (Import(value), value.Reason),
        };

    private FloodMessage? Import(DeadLetterDto value)
    {
        try
        {
            return MessageCopyStore.Import(flood, value);
        }
        catch (InvalidDataException)
        {
            // Skip the invalid value without logging it, because the group's members already count and log it.
            return null;
        }
    }
}
