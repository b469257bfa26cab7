using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests.Simulation;

/// <content>Keeps the copies, mirrors and relocations of postponed messages.</content>
internal sealed partial class SimProcess : IPostponedMessageStore
{
    public const int CopyBytes = 100;

    private readonly HashSet<WorkItem> _refusedRelocations = [];

    public IPostponedMessageStore? PostponedStore => _world.HasLongDelays ? this : null;

    public long LogStart => Store.First;

    public long CopiedBytes => Store.Postponed.Count * CopyBytes;

    public void Save(WorkItem item, AttemptRecord attempt, MessageId? after) => InOrder(() =>
    {
        // A copy is written after its message, so a kill cannot lose only the message.
        (Store.Postponed[item.Id], Store.Synced) = (CopyOf(item, attempt), Store.Log.Count);
        Enter(member => member.Postponed.OnSaved(item.Id, isSaved: true));
    });

    public void Delete(MessageId id) => InOrder(() => Store.Postponed.Remove(id));

    public void Replicate(WorkItem item, AttemptRecord attempt)
    {
        // The messages of every other key find the quota for mirrors full.
        if (_world.JobOf(item.Id).Key % 2 == 0) return;
        _world.Trace?.Invoke($"{this} replicates {_world.JobOf(item.Id)} with rank {item.Rank}");
        InOrder(() => Set(ConsumerGroupKeyFormat.Postponed(KeyHash, item.Id), CopyOf(item, attempt)));
    }

    public void RemoveReplica(MessageId id) => InOrder(() => Set(ConsumerGroupKeyFormat.Postponed(KeyHash, id), null));

    public void Relocate(IReadOnlyList<(WorkItem Item, AttemptRecord Attempt)> batch)
    {
        if (CopiedBytes > _world.KeepBytes / 8 || batch.Any(one => _refusedRelocations.Contains(one.Item)))
            throw new GroupGuaranteeViolationException($"{this} ignores a limit on relocation");
        InOrder(() => AppendRelocations(batch));
    }

    private void AppendRelocations(IReadOnlyList<(WorkItem Item, AttemptRecord Attempt)> batch)
    {
        var failedKeys = new HashSet<ulong>();
        var count = _world.Random.Next(4) == 0 ? _world.Random.Next(batch.Count) + 1 : batch.Count;
        foreach (var (item, attempt) in batch.Take(Has(InjectedGroupDefect.RelocationsAreDropped) ? 0 : count))
        {
            if (failedKeys.Contains(item.KeyHash)) continue;
            if (_world.IsTooLargeToRelocate(item.Id))
            {
                failedKeys.Add(item.KeyHash);
                _refusedRelocations.Add(item);
                Enter(member => member.Postponed.OnTooLargeToRelocate(item.Id, "it exceeds flood.max-message-size"));
                continue;
            }
            _world.Trace?.Invoke($"{this} relocates {_world.JobOf(item.Id)} with rank {item.Rank}");
            Publish(NextId(), CopyOf(item, attempt));
        }
        Enter(member => member.Postponed.OnRelocationEnded(count));
    }

    private void PassRelocation(int position, SimPostponed relocation)
    {
        var entry = relocation.Entry;
        Member!.Postponed.OnRelocated(
            EntryAt(position) with
            {
                Id = entry.Id, SequenceId = entry.SequenceId, Payload = entry.Payload, Rank = entry.Rank,
            },
            relocation.Attempt);
    }

    private void RestorePostponed()
    {
        if (Has(InjectedGroupDefect.PostponedCopiesAreIgnored)) return;
        foreach (var (entry, attempt) in Store.Postponed.Values.OrderBy(copy => copy.Entry.Position))
            Member!.Postponed.Restore(entry, attempt);
    }

    private SimPostponed CopyOf(WorkItem item, AttemptRecord attempt) => new(
        new LogEntry(item.Position, item.Id, From: null, IsLate: false, _world.JobOf(item.Id), CopyBytes)
        {
            SequenceId = item.SequenceId, ReceivedUnixMs = item.ReceivedUnixMs, Rank = item.Rank,
        },
        attempt);
}
