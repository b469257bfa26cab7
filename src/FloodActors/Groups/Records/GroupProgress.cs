namespace FloodActors.Groups.Records;

/// <summary>
/// A snapshot of what a consumer group has finished, from the checkpoints of all its members. Retention, the group's
/// status and its administration use it on nodes that run no member.
/// </summary>
/// <remarks>
/// An invalid checkpoint finishes nothing and skips nothing, but still shows that its group exists. It therefore
/// protects more of the log than a valid one, never less. The group's members count and log it.
/// </remarks>
internal sealed class GroupProgress
{
    private bool _hasInvalidCheckpoint;

    public List<CheckpointDto> Checkpoints { get; } = [];

    /// <summary>The members whose checkpoints this node has written.</summary>
    public HashSet<ulong> OwnMembers { get; } = [];

    /// <summary>The longest TTL of a checkpoint.</summary>
    public TimeSpan Lifetime { get; private set; }

    public MessageIdRangeSet Finished { get; } = new();

    /// <summary>The earliest start time of any member; null if a member may start with the oldest message.</summary>
    public DateTimeOffset? StartFrom => _hasInvalidCheckpoint || Checkpoints.Exists(one => one.StartFrom is null)
        ? null : Checkpoints.Min(one => one.StartFrom);

    /// <summary>When the newest checkpoint arrived, and its <see cref="CheckpointDto.DueUnixMs"/>.</summary>
    public (DateTimeOffset Received, long? DueUnixMs) Newest { get; private set; }

    /// <summary>Reads the checkpoints among the keyed values of groups. A singleton task has no topic.</summary>
    public static Dictionary<(string? Topic, string Group), GroupProgress> Load(IEnumerable<FloodMessage> values)
    {
        var groups = new Dictionary<(string? Topic, string Group), GroupProgress>();
        foreach (var value in values.Where(value => ConsumerGroupKeyFormat.IsCheckpoint(value.Key!)))
        {
            GroupProgress? progress = null;
            try
            {
                var (group, topic) =
                    GroupMessageCodec.Parse(value.Body.Span, GroupMessageJsonContext.Default.GroupNameDto);
                if (ConsumerGroupKeyFormat.HashIn(value.Key!) != ConsumerGroupKeyFormat.Hash(topic, group)) continue;
                if (!groups.TryGetValue((topic, group), out progress)) groups[(topic, group)] = progress = new();
                progress.Add(value);
            }
            catch (InvalidDataException)
            {
                progress?._hasInvalidCheckpoint = true;
            }
        }
        return groups;
    }

    private void Add(FloodMessage value)
    {
        var checkpoint = GroupValueDto.Parse(value.Key!, value.Body.Span).Checkpoint;
        GroupMessageCodec.Require(checkpoint is not null, "the value has no checkpoint");
        Finished.UnionWith(MessageIdRangeSet.Decode(checkpoint.Finished));
        Checkpoints.Add(checkpoint);
        if (value.IsOwn) OwnMembers.Add(checkpoint.Member);
        if (!(value.Lifetime <= Lifetime)) Lifetime = value.Lifetime ?? TimeSpan.MaxValue;
        if (value.Received > Newest.Received) Newest = (value.Received, checkpoint.DueUnixMs);
    }

    public static DateTimeOffset? TimeIfPast(long unixMs, long nowUnixMs) =>
        unixMs <= nowUnixMs ? DateTimeOffset.FromUnixTimeMilliseconds(Math.Max(0, unixMs)) : null;
}
