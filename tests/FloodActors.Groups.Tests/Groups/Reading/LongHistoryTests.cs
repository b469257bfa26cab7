using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests a member whose node copies a long history into an empty store.</summary>
public sealed class LongHistoryTests
{
    private static readonly Member Other = new(2, "node2");

    private readonly GroupMemberTestHarness _node = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Member_waits_for_as_long_as_history_arrives_but_not_for_a_stalled_sync(bool isCaughtUp)
    {
        for (var second = 0; second < 300; second++)
        {
            _node.Publish(ageMs: 1_000_000 - (1_000 * second));
            Wait(seconds: 1, new(isCaughtUp, [], ["peer"]));
        }
        Assert.False(_node.Member.HasJoined);

        Wait(seconds: 31, new(IsCaughtUp: true, [], ["peer"]));
        Assert.True(_node.Member.HasJoined);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void New_node_that_loses_its_peers_during_the_sync_joins_only_if_it_had_a_member(bool hadMember)
    {
        _node.Receive(Other, ViewOf(Other, 1), isFromThisStore: hadMember);

        Wait(seconds: 120, new(IsCaughtUp: false, [], []) { IsNewcomer = true });

        Assert.Equal(hadMember, _node.Member.HasJoined);
    }

    [Fact]
    public void History_beyond_every_limit_of_a_checkpoint_leaves_exactly_the_unfinished_jobs()
    {
        const int Pods = 300, JobsPerPod = 700;
        var unfinished = new List<MessageId>();
        _node.Handler = _ => new HandlerCallResult(HandlerCallOutcome.Succeeded);
        for (var pod = 1; pod <= Pods; pod++)
        {
            var member = new Member((ulong)pod + 1, $"pod{pod}");
            _node.Receive(member, ViewOf(member, pod));
            unfinished.Add(_node.Publish());
            // Each job adds a range, and each pod adds 100 publishers whose jobs have left the log.
            var finished = Enumerable.Range(100 * pod, 100).Select(origin => new MessageId((ulong)origin, 1)).ToList();
            for (var job = 0; job < JobsPerPod; job++)
            {
                _node.SkipNumber();
                finished.Add(_node.Publish());
            }
            _node.Receive(member, new WorkCompleted(finished));
        }

        _node.Run(45_000);

        Assert.Equal(unfinished, _node.Calls.Select(call => call.Item.Id).OrderBy(id => id.Low));
        Assert.Equal((0, 0), (_node.Member.Status.Lag, _node.Member.Status.DeadLetters));
        Assert.Equal([_node.Self], _node.Member.View!.Members);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(500_000)]
    public void Copied_job_keeps_its_age_even_if_the_clock_of_its_publisher_is_ahead(long priorAgeMs)
    {
        var now = _node.UnixTimeMs;
        _node.SkipPosition();
        _node.Member.OnLogEntry(new LogEntry(0, new MessageId(7, 1), "peer", IsLate: false, Payload: 1UL, Size: 100)
        {
            ReceivedUnixMs = now, AgeMs = -1_000_000, PriorAgeMs = priorAgeMs,
        });

        var job = Assert.Single(_node.Run(5_000).Calls).Item;

        // Mirrors and dead letters of postponed jobs count from the first time, and relocations from the second.
        Assert.Equal((now - priorAgeMs, now - priorAgeMs), (job.ReceivedUnixMs, job.AppendedUnixMs));
    }

    private static View ViewOf(Member member, long number) =>
        new(new ViewId(number, member.Id), "", [member], new int[PartitionSet.Capacity], []);

    private void Wait(int seconds, PeerSyncSnapshot links)
    {
        for (var second = 0; second < seconds; second++)
        {
            _node.Pause(1_000);
            _node.Member.Advance(_node.Now);
            _node.Member.OnLogEnd(links);
            _node.Member.Tick();
        }
    }
}
