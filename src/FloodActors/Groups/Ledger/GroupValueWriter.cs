using FloodActors.Groups.Records;
using FloodActors.Nodes;
using FloodActors.Storage;

namespace FloodActors.Groups.Ledger;

/// <summary>Writes a group's replicated values on a node that need not run a member.</summary>
internal sealed class GroupValueWriter(Flood flood, string topic, string group)
{
    /// <summary>
    /// The TTL of a checkpoint. It exceeds the store's retention, so a group expires only after its messages, and thus
    /// only if <c>keep-unhandled</c> is set.
    /// </summary>
    public static TimeSpan CheckpointLifetime(FloodSettings settings) =>
        TimeSpan.FromDays(1 + Math.Max(settings.StoreKeepFor.TotalDays, settings.StoreKeepUnhandled.TotalDays));

    /// <summary>The TTL of a value that only says that a group has been deleted or resumed.</summary>
    public static TimeSpan MarkerLifetime(FloodSettings settings) => settings.RepeatHorizon + TimeSpan.FromDays(1);

    /// <summary>
    /// Writes a checkpoint without a member, which creates the group or prolongs it. The stores then keep the topic's
    /// messages for the group, and an operator can see and delete the group.
    /// </summary>
    public Task WriteCheckpointAsync(MessageIdRangeSet finished, DateTimeOffset? startFrom)
    {
        var (key, value) = CreateCheckpoint(finished.Encode(), startFrom);
        return WriteAsync(key, value, flood.Settings.StorePath.Length > 0 ? Node.JobDurability : null);
    }

    public (string Key, GroupValueDto Value) CreateCheckpoint(byte[] finished, DateTimeOffset? startFrom)
    {
        var checkpoint = new CheckpointDto(
            Member.NewId(), flood.Settings.NodeName, finished, (int)GroupState.Stopped, Generation: 0, Partitions: 0,
            InFlight: 0, Lag: 0, Voters: [], Problems: []) { StartFrom = startFrom };
        var key = ConsumerGroupKeyFormat.Checkpoint(ConsumerGroupKeyFormat.Hash(topic, group), checkpoint.Member);
        return (key, new(group) { Checkpoint = checkpoint });
    }

    public Task<Appended> WriteAsync(string key, GroupValueDto value, DurabilityLevel? until = null)
    {
        var lifetime = value.Checkpoint is null ? MarkerLifetime(flood.Settings) : CheckpointLifetime(flood.Settings);
        var options = new AppendOptions { Key = key, Lifetime = lifetime, Until = until };
        return GroupValueDto.TopicOf(flood).AppendAsync(value with { Topic = topic }, options).OrThrow();
    }
}
