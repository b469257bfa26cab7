using FloodActors.Together.Groups;

namespace FloodActors.Together.Tests.Simulation;

/// <content>Keeps the copies and replicas of postponed messages.</content>
internal sealed partial class SimProcess : IPostponedMessageStore
{
    public IPostponedMessageStore? PostponedStore => _world.HasLongDelays ? this : null;

    public long LogStart => Store.First;

    public void Save(WorkItem item, AttemptRecord attempt, MessageId? after) => InOrder(() =>
    {
        // A copy is written after its message, so a kill cannot lose only the message.
        (Store.Postponed[item.Id], Store.Synced) = (CopyOf(item, attempt), Store.Log.Count);
        Enter(member => member.Postponed.OnSaved(item.Id, isSaved: true));
    });

    public void Delete(MessageId id) => InOrder(() => Store.Postponed.Remove(id));

    public void Replicate(WorkItem item, AttemptRecord attempt)
    {
        // The messages of every other ordering key find the quota for replicas full.
        if (item.Rank > 0 && _world.JobOf(item.Id).Key % 2 == 0) return;
        InOrder(() => Set(ConsumerGroupKeyFormat.Postponed(KeyHash, item.Id), CopyOf(item, attempt)));
    }

    public void RemoveReplica(MessageId id) => InOrder(() => Set(ConsumerGroupKeyFormat.Postponed(KeyHash, id), null));

    private void RestorePostponed()
    {
        if (Has(InjectedGroupDefect.PostponedCopiesAreIgnored)) return;
        foreach (var (entry, attempt) in Store.Postponed.Values.OrderBy(copy => copy.Entry.Position))
            Member!.Postponed.Restore(entry, attempt);
    }

    private SimPostponed CopyOf(WorkItem item, AttemptRecord attempt) => new(
        new LogEntry(item.Position, item.Id, From: null, IsLate: false, _world.JobOf(item.Id), Size: 100)
        {
            SequenceId = item.SequenceId, ReceivedUnixMs = item.ReceivedUnixMs, Rank = item.Rank,
        },
        attempt);
}
