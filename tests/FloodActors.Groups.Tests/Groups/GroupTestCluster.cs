using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Connects several <see cref="GroupMemberTestHarness"/> members under virtual time. Records and checkpoints reach all
/// other members in one common order, through a network of limited capacity.
/// </summary>
internal sealed class GroupTestCluster(DeliveryPolicy? policy = null, string[]? voters = null, bool isSingleton = false)
{
    private const int StepMs = 20;

    private readonly Queue<(GroupMemberTestHarness From, Action<GroupMemberTestHarness> Deliver)> _network = new();
    private readonly Dictionary<GroupMemberTestHarness, int> _sentCheckpoints = [];
    private double _credit;

    public List<GroupMemberTestHarness> Nodes { get; } = [];

    /// <summary>How many records and checkpoints the network delivers to all members in a second.</summary>
    public int BroadcastsPerSecond { get; init; } = 100_000;

    public int CheckpointWrites => Nodes.Sum(node => node.CheckpointWrites);

    public IEnumerable<GroupMessage> Records => Nodes.SelectMany(node => node.Records);

    /// <summary>Adds members. All members must be added before time passes.</summary>
    public GroupTestCluster Add(int count)
    {
        for (var i = 0; i < count; i++)
        {
            var node = new GroupMemberTestHarness(policy, voters, isSingleton, id: (ulong)Nodes.Count + 1);
            node.OnAppended = record => _network.Enqueue((node, other => other.Receive(node.Self, record)));
            Nodes.Add(node);
        }
        return this;
    }

    public MessageId Publish(ulong keyHash = 0) => Nodes.ConvertAll(node => node.Publish(keyHash))[0];

    /// <summary>Runs all members and the network.</summary>
    /// <param name="durationMs">The virtual time to run for.</param>
    /// <param name="sees">Whether the first member's presence service lists the second; true by default.</param>
    public GroupTestCluster Run(
        long durationMs, Func<GroupMemberTestHarness, GroupMemberTestHarness, bool>? sees = null)
    {
        for (var elapsed = 0; elapsed < durationMs; elapsed += StepMs)
        {
            foreach (var node in Nodes)
            {
                if (node.Now % 1_000 == 0)
                {
                    node.Others.Clear();
                    node.Others.AddRange(Nodes.Where(other => other != node && sees?.Invoke(node, other) != false)
                        .Select(other => other.Advertisement).OfType<ReachableMember>());
                }
                var vote = node.LastVote;
                node.Run(StepMs);
                if (!ReferenceEquals(vote, node.LastVote))
                    foreach (var other in Nodes) other.Member.OnVote(node.LastVote!);
                SendCheckpoint(node);
            }
            for (_credit += BroadcastsPerSecond * StepMs / 1_000.0; _credit >= 1; _credit--)
            {
                if (!_network.TryDequeue(out var sent)) _credit = 1;
                else foreach (var other in Nodes.Where(other => other != sent.From)) sent.Deliver(other);
            }
        }
        return this;
    }

    private void SendCheckpoint(GroupMemberTestHarness node)
    {
        if (_sentCheckpoints.GetValueOrDefault(node) == node.CheckpointWrites) return;
        _sentCheckpoints[node] = node.CheckpointWrites;
        var (finished, generation) = (MessageIdRangeSet.Decode(node.LastCheckpoint), node.Member.View?.Id.Number ?? 0);
        var report = node.LastReport;
        _network.Enqueue((node, one => one.Member.OnCheckpoint(node.Self.Id, default, finished, generation, report)));
    }
}
