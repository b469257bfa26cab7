using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Json;
using FloodActors.Groups.Records;
using FloodActors.Presence;

namespace FloodActors.Groups.Tests;

/// <summary>Any node can append to the reserved topics, so a bad record must never stop a group.</summary>
public sealed class GroupRecordValidationTests : InFolder
{
    private const string Envelope = """{"name":"orders/billing","member":7,"where":"x","openFrom":0,"viewAt":-1,""";

    [Fact, Trait("Tier", "Integration")]
    public void Mutated_records_are_rejected_or_harmless()
    {
        var (records, votes, values) = (Golden("shared"), Golden("votes"), Golden("shared-values"));
        var rejected = 0;
        for (var seed = 0; seed < 60; seed++)
        {
            var (mutator, random) = (new RecordMutator(seed), new Random(seed));
            var node = new GroupMemberTestHarness(voters: seed % 2 == 0 ? ["node1"] : [])
            {
                Handler = _ => new HandlerCallResult(HandlerCallOutcome.Succeeded),
            }.Run(5_000);
            for (var i = 0; i < 20; i++)
            {
                Try(() =>
                {
                    var dto = GroupMessageCodec.Parse(Mutate(records));
                    if (GroupMessageCodec.Decode(dto) is { } record)
                        node.Receive(new Member(dto.Member, dto.Node), record);
                });
                Try(() => node.Member.OnVote(VoteRecord.Parse(Mutate(votes)).ToVote()));
                Try(() =>
                {
                    var key = ConsumerGroupKeyFormat.Checkpoint(ConsumerGroupKeyFormat.Hash("orders", "billing"), 11);
                    if (GroupValueDto.Parse(key, Mutate(values)).Checkpoint is { } one)
                        node.Member.OnCheckpoint(
                            one.Member, default, MessageIdRangeSet.Decode(one.Finished), one.Generation,
                            MemberReport.Of(one));
                });
                node.Run(40);
            }
            var id = node.Publish();
            Assert.True(
                node.Run(15_000).Calls.Exists(call => call.Item.Id == id), $"Seed {seed}: the group has stopped.");

            byte[] Mutate(string[] lines) => mutator.Mutate(lines[random.Next(lines.Length)]);
        }
        Assert.InRange(rejected, 1_000, 3_500);

        void Try(Action action)
        {
            try
            {
                action();
            }
            catch (InvalidDataException)
            {
                rejected++;
            }
        }
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Invalid_records_are_skipped_and_counted_also_after_a_restart()
    {
        var owners = string.Join(',', new int[PartitionSet.Capacity]);
        string[] invalid =
        [
            """{"name":"orders/billing","done":[{"origin":1}]}""",
            Envelope + """ "done":[null]}""",
            Envelope + """ "answer":{"number":1}}""",
            Envelope + """ "done":[],"aside":{"origin":1,"number":1,"reason":"","attempts":1,"wishes":[]}}""",
            Envelope + """ "view":{"number":1,"rule":null,"members":[{"id":7}],"owners":[0],"others":null}}""",
            Envelope + $$$"""
                "view":{"number":{{{long.MaxValue}}},"rule":"","members":[{"id":7,"where":"x"}],"owners":[{{{owners}}}],
                "others":[]}}
                """,
        ];
        await using var node = new DurableNode("one", Folder).Start();
        var handled = new ConcurrentQueue<int>();
        foreach (var json in invalid)
            await node.Flood.Topic<JsonElement>(GroupMessageDto.Topic).AppendAsync(JsonElement.Parse(json)).OrThrow();
        await HandleAsync(1);
        Assert.Equal(invalid.Length, InvalidRecords.CountOf(node.Flood, GroupMessageDto.Topic));

        await node.Abort();
        node.Start();
        await HandleAsync(2);

        async Task HandleAsync(int number)
        {
            await node.Orders.ConsumeAsync("billing", order => Task.Run(() => handled.Enqueue(order.Value.Number)));
            await node.Orders.PublishAsync(new Order(number, "Ann"));
            await Eventually.Holds(() => handled.Contains(number), "the message after the invalid records is handled");
        }
    }

    [Theory]
    [InlineData(0, 0), InlineData(2, -1), InlineData(2, 3), InlineData(null, 1)]
    public void Probe_reply_with_impossible_slots_is_rejected(int? slots, int freeSlots) =>
        Assert.Throws<InvalidDataException>(() => GroupMessageCodec.Decode(new GroupMessageDto("g", 7, "x", 0, -1)
        {
            ProbeReply = new AssignmentProbeReply(8, 1, 1) { Slots = slots, FreeSlots = freeSlots },
        }));

    [Fact]
    public void A_retry_request_without_a_key_hash_uses_the_hash_of_the_message_id()
    {
        var record = GroupMessageCodec.Parse(
            System.Text.Encoding.UTF8.GetBytes(Envelope + """ "again":[{"wish":1,"origin":2,"number":3}]}"""));
        var message = new MessageId(2, 3);

        Assert.Equal(
            new RetryRequest(new MessageId(7, 1), message, PartitionSet.KeyHashOf(message)),
            Assert.Single(Assert.IsType<RetryRequested>(GroupMessageCodec.Decode(record)).Requests));
    }

    [Fact]
    public void Checkpoint_and_dead_letter_key_formats_and_the_checkpoint_encoding_do_not_change()
    {
        var hash = ConsumerGroupKeyFormat.Hash("orders", "billing");
        Assert.Equal("056a055f78ba64fb", hash);
        var value = GroupValueDto.Parse(
            $"c:{hash}:000000000000000b", System.Text.Encoding.UTF8.GetBytes(Golden("shared-values")[0]));
        var finished = MessageIdRangeSet.Decode(value.Checkpoint!.Finished);

        Assert.Equal($"d:{hash}:00000000000000150000000000000003",
            ConsumerGroupKeyFormat.DeadLetter(hash, new MessageId(21, 3)));
        Assert.Equal([1, 2, 5], Enumerable.Range(0, 9).Where(i => finished.Contains(new MessageId(21, (ulong)i))));
    }

    private static string[] Golden(string name) =>
        File.ReadAllLines(Repository.PathOf($"tests/FloodActors.Groups.Tests/Formats/{name}.jsonl"));
}
