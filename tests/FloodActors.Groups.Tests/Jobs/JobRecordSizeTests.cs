using System.Text.Json;
using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests that the fields of a job's history make no record too large for its node.</summary>
public sealed class JobRecordSizeTests : InFolder
{
    [Theory, InlineData(true), InlineData(false)]
    public void Burst_of_long_errors_makes_only_small_records(bool isRequested)
    {
        var (text, hour) = (new string('\u044f', 1_000), TimeSpan.FromHours(1));
        var inner = new IOException($"first line\n{text}");
        Exception error = isRequested ? new RetryAfterException(hour, "outer", inner) : new IOException(text, inner);
        var node = new GroupMemberTestHarness(
            new() { MaxConcurrency = 1_000, Backoff = new() { Initial = hour, Max = hour } }).Run(1_000);
        node.Handler = _ => AttemptLifecycle.ResultOf(error, hasMessage: true);

        for (var i = 0; i < 1_000; i++) node.Publish();

        var records = node.Run(200).Records.OfType<AttemptsRecorded>().ToList();
        Assert.Equal(1_000, records.Sum(record => record.Attempts.Count));
        Assert.All(records, record => Assert.InRange(SizeOf(record), 0, 32 << 10));
        var attempt = records[0].Attempts[0];
        Assert.Equal(isRequested ? null : text[..300], attempt.Error);
        Assert.StartsWith(isRequested ? "outer ---> first line\n" : text[..500], attempt.Detail);
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Node_without_a_member_splits_a_discard_that_exceeds_the_message_size()
    {
        await using var node = new DurableNode("node", Folder) { MaxMessageSize = 32 << 10 }.Start();
        var random = new Random(1);
        MessageId[] ids = [.. Enumerable.Range(0, 600).Select(_ => new MessageId(Next(), Next()))];

        await new GroupAdministration(node.Flood, "orders", "billing").DiscardAsync(ids);

        var records = await node.Flood.ReadAsync(new() { Topic = GroupMessageDto.Topic }).ToListAsync();
        Assert.Equal(
            ids.ToHashSet(),
            [.. records.Select(record => GroupMessageCodec.Decode(GroupMessageCodec.Parse(record.Body.Span)))
                .OfType<WorkCompleted>().SelectMany(record => record.Outcomes.Keys)]);

        ulong Next() => (ulong)random.NextInt64(long.MaxValue / 2, long.MaxValue) * 2;
    }

    private static int SizeOf(GroupMessage record) => JsonSerializer.SerializeToUtf8Bytes(
        GroupMessageCodec.Encode(new("orders/billing", 11, "a", 0, 0), record),
        GroupMessageJsonContext.Default.GroupMessageDto).Length;
}
