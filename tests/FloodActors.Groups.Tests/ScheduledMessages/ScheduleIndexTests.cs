using System.Text;
using FloodActors.Keys;
using FloodActors.Log;

namespace FloodActors.Groups.Tests;

/// <summary>The rules and formats of the schedule, with a fixed clock.</summary>
public sealed class ScheduleIndexTests
{
    private static readonly DateTimeOffset Due = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly MonotonicAndWallTime Now = new(0, Due.UtcTicks);
    private static readonly Appended OnDisk = new(default, true) { IsOnDisk = true };

    private readonly KeyMap _keys = CreateKeys();

    private ScheduleIndex Schedule => _keys.Schedule;

    [Fact]
    public void Changes_have_the_same_result_in_any_order_and_with_repeats()
    {
        var first = Issue("a");
        Apply(first);
        var published = ScheduleChange.RemovalOf(Schedule.Messages.Single());
        var replacement = Issue("a");
        ScheduleChange[] changes = [first, first, published, published, replacement, Issue("b"), Cancellation("b")];
        for (var seed = 0; seed < 200; seed++)
        {
            var keys = CreateKeys();
            new Random(seed).Shuffle(changes);
            foreach (var change in changes) keys.Apply(change, Now, out _);
            Assert.Equal(replacement.Header, Assert.Single(keys.Schedule.NextBatch(Now)).Record.Header);
        }
    }

    [Fact]
    public void Message_stays_until_it_is_durable_and_is_retried_after_a_delay()
    {
        Apply(Issue("a"));
        Assert.Empty(Schedule.NextBatch(Now with { WallTicks = Due.UtcTicks - 1 }));
        var message = Assert.Single(Schedule.NextBatch(Now));
        Assert.True(Schedule.OnPublished(message, OnDisk, requiredPeers: 0, now: 0));
        Assert.True(Schedule.OnPublished(message, OnDisk with { PeerDisks = 1 }, requiredPeers: 1, now: 0));
        Assert.False(Schedule.OnPublished(message, OnDisk, requiredPeers: 1, now: 0));
        Assert.Empty(Schedule.NextBatch(Now with { Now = ScheduleIndex.RetryMs - 1 }));
        Assert.Single(Schedule.NextBatch(Now with { Now = ScheduleIndex.RetryMs }));
        Assert.False(Schedule.OnPublished(message, OnDisk with { IsOnDisk = false }, requiredPeers: 0, now: 0));
        Assert.False(Schedule.OnPublished(message, OnDisk, requiredPeers: 1, now: 0));
        Assert.True(Schedule.OnPublished(message, OnDisk with { PeerDisks = 1 }, requiredPeers: 1, now: 0));
    }

    [Theory]
    [InlineData(1, ScheduleIndex.MaxBatchCount + 1), InlineData(1 << 20, 231)]
    public void Local_store_suffices_only_when_there_is_no_room_to_keep_a_message(int size, int count)
    {
        var body = Encode("id", size);
        for (var i = 1; i < count; i++) Apply(Issue($"{i}", body));
        Assert.All(Schedule.Messages, kept => Assert.False(Schedule.OnPublished(kept, OnDisk, 1, now: 0)));
        Apply(Issue("last", body));
        var last = Assert.Single(Schedule.NextBatch(Now));
        Assert.True(Schedule.OnPublished(last, OnDisk, requiredPeers: 1, now: 0));
        Assert.False(Schedule.OnPublished(last, OnDisk with { IsOnDisk = false }, requiredPeers: 1, now: 0));
    }

    [Fact]
    public void Unconfirmed_message_is_a_problem_from_its_second_attempt()
    {
        Apply(Issue("a"));
        var message = Assert.Single(Schedule.NextBatch(Now));
        Schedule.OnPublished(message, OnDisk, requiredPeers: 1, now: 0);
        Assert.Null(Schedule.DescribeProblem(Due.UtcTicks));
        Schedule.OnPublished(message, OnDisk, requiredPeers: 1, now: 0);
        Assert.Contains("no peer has stored it", Schedule.DescribeProblem(Due.UtcTicks));
    }

    [Fact]
    public void Message_that_is_cancelled_during_a_failed_attempt_is_not_retried()
    {
        Apply(Issue("a"));
        var message = Assert.Single(Schedule.NextBatch(Now));
        Assert.False(message.IsSuperseded);
        Apply(Cancellation("a"));
        Assert.True(message.IsSuperseded);
        Schedule.OnPublished(message, OnDisk, requiredPeers: 1, now: 0);
        Assert.Empty(Schedule.NextBatch(Now with { Now = ScheduleIndex.RetryMs }));
    }

    [Fact]
    public void Message_is_a_problem_a_minute_after_its_due_time()
    {
        Apply(Issue("a"));
        Assert.Null(Schedule.DescribeProblem(Due.AddSeconds(59).UtcTicks));
        Assert.Contains("'a'", Schedule.DescribeProblem(Due.AddSeconds(60).UtcTicks));
    }

    [Theory]
    [InlineData("t: store = off", "a second node"), InlineData("other: store = off", "the clock")]
    public void Overdue_message_names_this_node_s_rule_if_that_keeps_it_from_a_second_store(string rule, string cause)
    {
        var keys = CreateKeys(rule);
        keys.Apply(Issue("a"), Now, out _);
        Assert.Contains(cause, keys.Schedule.DescribeProblem(Due.AddSeconds(60).UtcTicks));
    }

    [Theory]
    [InlineData(1, ScheduleIndex.MaxCount), InlineData(1 << 20, 256)]
    public void Full_schedule_refuses_only_additions_and_leaves_the_maps_alone(int size, int capacity)
    {
        var body = Encode("id", size);
        for (var i = 0; i < capacity; i++) Apply(Issue($"{i}", body));
        Assert.Null(_keys.Apply(Issue("excess", body), Now, out var refusal));
        Assert.Equal(RejectReason.KeysFull, refusal?.Reason);
        Apply(Issue("0", body));
        Apply(Cancellation("1"));
        Apply(Issue("excess", body));
        Assert.Equal(
            Math.Min(ScheduleIndex.MaxBatchCount, ScheduleIndex.MaxBatchBytes / size), Schedule.NextBatch(Now).Count);
        Assert.Equal((0, 0, 0), (_keys.UserCount, _keys.Bytes, _keys.ReservedBytes));
        Assert.Empty(_keys);
    }

    [Fact]
    public void Tombstones_are_bounded_and_an_evicted_one_still_wins()
    {
        var stale = Issue("0");
        for (var i = 0; i <= ScheduleIndex.MaxTombstones; i++) Apply(Cancellation($"{i}"));
        Assert.Equal(ScheduleIndex.MaxTombstones, _keys.ReplicatedCount(withSchedule: true));
        Assert.Null(_keys.Apply(stale, Now, out _));
        Apply(Issue("0"));
    }

    [Fact]
    public void Key_value_and_outbox_row_keep_their_format()
    {
        var change = Issue("a");
        Assert.Equal("pVu65NLHglWuaOPcuvfF1yD0", MessageHeader.TextOf(MessageHeader.KeyOf(change.Header)));
        Assert.Equal(
            "0000010000000000" + "00016E" + "0108E2C4D7C27CC000" + "01010013" + "61"
                + "01080000000000000000040174050474657874" + "00",
            Convert.ToHexString(change.EncodeAuthorAndBody()));
    }

    [Fact]
    public void Damaged_row_is_refused_or_reported_and_never_throws()
    {
        var change = Issue("a");
        var row = change.EncodeAuthorAndBody();
        var variants = Enumerable.Range(0, row.Length).SelectMany(at => new byte[][]
        {
            row[..at], [.. row[..at], 0, .. row[(at + 1)..]], [.. row[..at], 255, .. row[(at + 1)..]],
        });
        var reported = 0;
        foreach (var bytes in variants)
        {
            if (ScheduleChange.TryDecode(change.Header, bytes) is not { } damaged) continue;
            var keys = CreateKeys();
            keys.Apply(damaged, Now, out _);
            if (keys.Schedule.DescribeProblem(0) is not null) reported++;
            else Assert.Equal("t", Assert.Single(keys.Schedule.Messages).Topic);
        }
        Assert.NotEqual(0, reported);
    }

    private static KeyMap CreateKeys(params string[] rules) => new(
        new FloodSettings { Topics = rules }, new Origin(1UL << 40, "n", ""), KeyMap.IsNewer, new SharedNodeContext(1),
        null, salt: 1);

    private static byte[] Encode(string id, int size) => ScheduledMessage.Encode(
        Encoding.UTF8.GetBytes(id), Due, new AppendRequest(PayloadKind.Text, new byte[size], default, null)
        {
            Header = MessageHeader.Create(default, TopicCodecAndKey.Of("t", "text")),
        });

    private ScheduleChange Issue(string id, byte[]? body = null) => _keys.IssueChange(
        ScheduleChange.CreateHeader("t"u8, Encoding.UTF8.GetBytes(id), removes: false), body ?? Encode(id, 1), Now);

    private ScheduleChange Cancellation(string id) =>
        _keys.IssueChange(ScheduleChange.CreateHeader("t"u8, Encoding.UTF8.GetBytes(id), removes: true), default, Now);

    private void Apply(ScheduleChange change) => Assert.NotNull(_keys.Apply(change, Now, out _));
}
