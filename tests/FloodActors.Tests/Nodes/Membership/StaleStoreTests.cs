using FloodActors.Keys;
using FloodActors.Nodes;

namespace FloodActors.Tests.Nodes;

/// <summary>Tests when a restarted node waits for the members that worked after it had left.</summary>
public sealed class StaleStoreTests
{
    private const int Hour = 3600;

    private static readonly FloodSettings Seeded = new() { Seeds = ["127.0.0.1:1"] };
    private static readonly FloodSettings Replica = new() { Seeds = ["shop.invalid:4053"], StayReady = true };

    private readonly InMemoryNodeNetwork _network = new(seed: 1);
    private Func<int, FloodSettings> _settings = _ => Seeded;

    public StaleStoreTests() => _network.Dns = (_, _) => [.. _network.Running.Keys];

    private IEnumerable<int> Ready =>
        _network.Running.Where(node => node.Value.Node.HasCaughtUp).Select(node => node.Key).Order();

    [Theory, InlineData(false), InlineData(true)]
    public void First_seed_or_stay_ready_replica_that_left_first_waits_for_the_last(bool areReplicas)
    {
        if (areReplicas) _settings = _ => Replica;
        StartWorkers(1, 2);
        LeaveInTurn(1, 2);

        Start(1);
        _network.Advance(Hour);
        var first = _network.Running[1];
        Assert.Empty(Ready);
        Assert.Empty(first.Warnings);
        Assert.All([Assert.Single(first.Errors), first.Node.Stats().StaleStoreWait],
            text => Assert.Matches("cancellations: n2\\. .*AloneAfter", text));

        Start(2);
        Assert.Equal([1, 2], Ready);
        Assert.Null(first.Node.Stats().StaleStoreWait);
    }

    [Theory, InlineData(1, 2), InlineData(2, 1)]
    public void Last_member_to_leave_starts_alone_and_does_so_again_as_a_lone_instance(int last, int other)
    {
        StartWorkers(1, 2);
        LeaveInTurn(other, last);
        StartWorkers(last);
        LeaveInTurn(last);
        Start(last);
        Assert.Equal([last], Ready);
        Assert.Empty(_network.Running[last].Errors);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Member_is_the_last_however_soon_it_follows_the_other(bool hasGotBye)
    {
        StartWorkers(1, 2);
        var (first, last) = (_network.Running[1].Node, _network.Running[2].Node);
        first.Leave(new CallResultRecorder<FlushResult>(), _network.At);
        _network.RunUntil(() => hasGotBye ? last.Links.Count == 0 : !first.Links.Any(link => link.IsUp));
        Assert.Equal(hasGotBye, !last.Links.Any(link => link.IsUp));
        LeaveInTurn(2);

        Start(2);
        Assert.Equal([2], Ready);
    }

    [Fact]
    public void Member_is_no_longer_the_last_once_it_has_met_another_store()
    {
        StartWorkers(1, 2);
        LeaveInTurn(1, 2);
        StartWorkers(1, 2);
        foreach (var id in (int[])[1, 2]) _network.Kill(id);
        Start(2);
        Assert.Empty(Ready);
    }

    [Fact]
    public void Member_that_has_lost_a_peer_without_a_leave_is_not_the_last()
    {
        StartWorkers(1, 2);
        _network.Kill(1);
        _network.Advance(10);
        LeaveInTurn(2);
        Start(2);
        Assert.Empty(Ready);
    }

    [Fact]
    public void Two_members_that_left_early_do_not_end_the_wait_for_the_third()
    {
        StartWorkers(1, 2, 3);
        LeaveInTurn(1, 2, 3);
        Start(1, 2);
        _network.Advance(60);
        Assert.Empty(Ready);
        Start(3);
        Assert.Equal([1, 2, 3], Ready);
    }

    [Fact]
    public void Last_member_ends_the_wait_at_a_new_address_without_the_others()
    {
        _settings = _ => Replica;
        StartWorkers(1, 2, 3);
        LeaveInTurn(1, 2, 3);
        (_network.Stores[11], _network.Stores[13]) = (_network.Stores[1], _network.Stores[3]);
        Start(11, 13);
        Assert.Equal([11, 13], Ready);
    }

    [Fact]
    public void Running_successor_of_the_recorded_member_ends_the_wait()
    {
        _settings = _ => Replica;
        StartWorkers(1, 2);
        LeaveInTurn(1);
        StartWorkers(3);
        LeaveInTurn(2);
        Start(1);
        Assert.Equal([1, 3], Ready);
    }

    [Fact]
    public void New_replica_shares_the_wait_of_the_stale_store_that_it_copies()
    {
        StartWorkers(1, 2);
        LeaveInTurn(1, 2);
        _network.AddStore(3);
        Start(1, 3);
        _network.Advance(60);
        Assert.Empty(Ready);
        Assert.Contains("the store of n1", Assert.Single(_network.Running[3].Errors), StringComparison.Ordinal);
        Start(2);
        Assert.Equal([1, 2, 3], Ready);
    }

    [Fact]
    public void Client_without_a_store_can_use_a_waiting_node_and_does_not_end_its_wait()
    {
        StartWorkers(1, 2);
        LeaveInTurn(1, 2);
        Start(1, 9);
        Assert.Equal([9], Ready);
    }

    [Fact]
    public void Rollout_of_a_few_workers_among_many_nodes_without_a_store_completes()
    {
        _settings = _ => Replica;
        Start([.. Enumerable.Range(10, 30)]);
        StartWorkers(1, 2, 3, 4);
        for (var id = 1; id <= 12; id++)
        {
            var (old, next) = (id <= 4 ? id : 96 + id, 100 + id);
            LeaveInTurn(old);
            _network.Stores[next] = _network.Stores[old];
            StartWorkers(next);
        }
    }

    [Fact]
    public void Waiting_node_still_waits_after_another_restart()
    {
        StartWorkers(1, 2, 3);
        LeaveInTurn(1, 2, 3);
        Start(1, 2);
        LeaveInTurn(2, 1);
        Start(1);
        Assert.Empty(Ready);
    }

    [Fact]
    public void Rolling_update_leaves_no_wait_behind_for_a_later_crash()
    {
        StartWorkers(1, 2, 3);
        foreach (var id in (int[])[3, 2, 1])
        {
            LeaveInTurn(id);
            StartWorkers(id);
        }
        Assert.All(_network.Running.Values, node => Assert.Empty(node.Errors));
        foreach (var id in (int[])[1, 2, 3]) _network.Kill(id);
        Start(1);
        Assert.Equal([1], Ready);
    }

    [Theory, InlineData(2), InlineData(3), InlineData(30)]
    public void Replicas_that_stop_at_the_same_moment_start_at_new_addresses(int count)
    {
        _settings = _ => Replica;
        int[] all = [.. Enumerable.Range(1, count)];
        StartWorkers(all);
        LeaveTogether(all);
        foreach (var id in all) _network.Stores[100 + id] = _network.Stores[id];
        Start([.. all.Select(id => 100 + id)]);
        Assert.Equal(count, Ready.Count());
    }

    [Fact]
    public void First_seed_that_stopped_at_the_same_moment_as_the_others_starts_alone()
    {
        StartWorkers(1, 2, 3);
        LeaveTogether(1, 2, 3);
        Start(1);
        Assert.Equal([1], Ready);
    }

    [Theory, InlineData(2), InlineData(5)]
    public void Ring_of_peers_whose_Byes_have_crossed_starts_again(int count)
    {
        _settings = id => new FloodSettings { Peers = [$"127.0.0.1:{(id % count) + 1}"] };
        int[] all = [.. Enumerable.Range(1, count)];
        StartWorkers(all);
        LeaveTogether(all);
        Assert.All(all, id => Assert.True(_network.Stores[id].Departure.SharesWork));
        Start(all);
        Assert.Equal(all, Ready);
    }

    [Fact]
    public void AloneAfter_bounds_the_wait_and_is_needed_only_once()
    {
        StartWorkers(1, 2);
        LeaveInTurn(1, 2);
        _network.Start(1, Seeded with { AloneAfter = TimeSpan.FromSeconds(30) });
        _network.Advance(29);
        Assert.Empty(Ready);
        _network.Advance(2);
        Assert.Equal([1], Ready);
        _network.Kill(1);
        Start(1);
        Assert.Equal([1], Ready);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Node_with_an_outbox_neither_records_workers_nor_waits(bool hasOutboxAtLeave)
    {
        StartWorkers(1, 2);
        if (hasOutboxAtLeave) _network.Running[1].Node.OnOutbox(_network.At);
        LeaveInTurn(1, 2);
        Start(1);
        if (!hasOutboxAtLeave) _network.Running[1].Node.OnOutbox(_network.At);
        Assert.Equal([1], Ready);
    }

    [Theory]
    [InlineData(false, null, null), InlineData(false, "mail", null), InlineData(true, null, null)]
    [InlineData(true, "mail", null), InlineData(true, null, "mail"), InlineData(true, "mail", "billing")]
    public void Node_does_not_wait_for_a_peer_that_shared_no_work(bool hasPeerStore, string? own, string? peers)
    {
        _network.AddStore(1);
        if (hasPeerStore) _network.AddStore(2);
        Start(1, 2);
        if (own is not null) Work(1, own);
        if (peers is not null) Work(2, peers);
        LeaveInTurn(1, 2);
        Start(1);
        Assert.Equal([1], Ready);
    }

    [Fact]
    public void Member_of_a_singleton_task_waits_although_it_has_removed_its_checkpoint()
    {
        StartWorkers(1, 2);
        Work(1, "mail", removes: true);
        LeaveInTurn(1, 2);
        Start(1);
        Assert.Empty(Ready);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Store_without_groups_ends_the_wait_only_if_it_outlasted_the_last_worker(bool hasOutlasted)
    {
        // These nodes exchange only keyed values, so only stay-ready records in a store that it has synced.
        _settings = _ => Seeded with { StayReady = true };
        _network.AddStore(1);
        Start(1);
        StartWorkers(2, 3);
        LeaveInTurn(hasOutlasted ? [2, 3, 1] : [2, 1, 3]);
        Start(1, 2);
        Assert.Equal(hasOutlasted ? [1, 2] : [1], Ready);
    }

    private void Start(params int[] ids)
    {
        foreach (var id in ids)
            _ = _settings(id) == Replica ? _network.StartReplica(id, Replica) : _network.Start(id, _settings(id));
        _network.Advance(15);
    }

    /// <summary>Starts nodes with stores, and makes them members of one group once they are ready.</summary>
    private void StartWorkers(params int[] ids)
    {
        foreach (var id in ids.Except(_network.Stores.Keys).ToList()) _network.AddStore(id);
        Start(ids);
        Assert.Empty(ids.Except(Ready));
        foreach (var id in ids) Work(id, "mail");
    }

    /// <summary>Writes or removes a checkpoint, as a member of a group does.</summary>
    private void Work(int id, string group, bool removes = false)
    {
        var node = _network.Running[id].Node;
        var key = ConsumerGroupKeyFormat.Checkpoint(ConsumerGroupKeyFormat.Hash("jobs", group), (ulong)id);
        var subject = TopicCodecAndKey.Of(ConsumerGroupKeyFormat.Topic, "text").WithKey(key, removes: removes);
        var request = new AppendRequest(PayloadKind.Bytes, Array.Empty<byte>(), default, null)
        {
            Header = MessageHeader.Create(default, subject),
        };
        Assert.Null(node.State.SetKey(request, _network.At, out _));
        _network.Advance(1);
    }

    private void LeaveInTurn(params int[] ids)
    {
        foreach (var id in ids) LeaveTogether(id);
    }

    private void LeaveTogether(params int[] ids)
    {
        foreach (var id in ids) _network.Running[id].Node.Leave(new CallResultRecorder<FlushResult>(), _network.At);
        while (ids.Any(_network.Running.ContainsKey)) _network.Advance(0.25);
        _network.Advance(1);
    }
}
