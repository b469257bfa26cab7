using System.Buffers;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Akka.Actor;
using Akka.Event;
using FloodActors.Presence;
using FloodActors.Queries;

namespace FloodActors.Groups.Tests;

/// <summary>Feeds mutated records of the reserved topics to a running node.</summary>
public sealed class MutatedRecordTests : InFolder
{
    private const int Records = 400;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Corrupt_presence_records_are_logged_once_per_topic_and_do_not_break_listings_or_queries(int seed)
    {
        await using var faulty = new DurableNode("faulty", Folder).Start();
        await using var node = new DurableNode("node", Folder, faulty).Start();
        node.System.EventStream.SetLogLevel(LogLevel.WarningLevel);
        var collector = AkkaLogCollector.Of(node.System, typeof(LogEvent));
        var log = collector.Events;
        await node.Flood.WhenConnectedAsync();
        await node.Flood.AnswerAsync("status", (JsonElement question) => Task.FromResult(question));
        var self = (await node.Flood.NodesAsync())[0].Address;
        var peer = Assert.Single(await node.Flood.PeersAsync()).Address;
        var mutator = new RecordMutator(seed);

        for (var i = 0; i < Records; i++)
        {
            await AppendAsync(faulty, NodeAdvertisement.Topic, AddressOf(i), mutator.Mutate(Advertisement(i, peer)));
            await AppendAsync(faulty, DirectMessage.Topic, $"{i}", mutator.Mutate(Request(i, self)));
            faulty.System.ActorSelection($"{self}-post").Tell(mutator.Mutate(Request(Records + i, self)));
        }
        await AppendAsync(
            faulty, NodeAdvertisement.Topic, AddressOf(Records), Encoding.UTF8.GetBytes(Advertisement(Records, peer)));
        await Eventually.HoldsAsync(
            async () => (await node.Flood.NodesAsync()).Any(listed => listed.Address == AddressOf(Records))
                && log.Count(IsInvalidRecordWarning) >= 2,
            "the last advertisement is listed and both topics are logged");

        // The HTTP API and the CLI write and read the list three levels deep.
        using var json = JsonDocument.Parse(JsonSerializer.Serialize(new { Nodes = await node.Flood.NodesAsync() }));
        await node.Flood.AnswerAsync("echo", (string question) => Task.FromResult(question));
        var answers = await node.Flood.AskAllAsync<string, string>("echo", "alive", Eventually.DefaultTimeout);
        Assert.Equal("alive", Assert.Single(answers.Answers).Value);
        await collector.FlushAsync();
        Assert.Empty(log.OfType<Error>());
        Assert.Equal(2, log.Count(IsInvalidRecordWarning));
        Assert.InRange(InvalidRecords.CountOf(node.Flood, NodeAdvertisement.Topic), Records / 4, Records - 1);
    }

    /// <summary>
    /// This test is slow, because a corrupted record can validly describe a group member that does not exist, and the
    /// group takes seconds to evict that member.
    /// </summary>
    [Theory]
    [Trait("Tier", "Integration")]
    [InlineData(1)]
    public async Task Consumer_group_keeps_working_after_corrupt_group_records_and_after_a_restart(int seed)
    {
        await using var node = new DurableNode("node", Folder).Start();
        var handled = new ConcurrentQueue<int>();
        await JoinAsync();
        var (mutator, records, votes) = (new RecordMutator(seed), GoldenRecords("shared"), GoldenRecords("votes"));
        var (values, hash) = (GoldenRecords("shared-values"), ConsumerGroupKeyFormat.Hash("orders", "billing"));
        string[] keys =
            [ConsumerGroupKeyFormat.Checkpoint(hash, 11), ConsumerGroupKeyFormat.DeadLetter(hash, new(21, 3))];
        var relocations = node.Flood.Topic("$flood.postponed", new RawJsonCodec());
        var ofGroup = new AppendOptions { Headers = new Dictionary<string, string> { ["group"] = hash } };
        // A mutator of its own leaves the seed's other records unchanged.
        var relocationMutator = new RecordMutator(seed);
        for (var i = 0; i < Records; i++)
        {
            var relocation = relocationMutator.Mutate(values.Last(value => value.Contains("\"rank\"")));
            Assert.IsType<Appended>(await relocations.AppendAsync(relocation, ofGroup));
            await AppendAsync(node, "$flood.shared", null, mutator.Mutate(records[i % records.Length]));
            await AppendAsync(node, "$flood.shared", keys[i % 2], mutator.Mutate(values[i % 2]));
            await AppendAsync(node, "$flood.votes", $"{i}", mutator.Mutate(votes[i % votes.Length]));
        }
        await node.Orders.AppendAsync(new Order(1, "Ann"), new AppendOptions { Until = DurabilityLevel.OnDisk });
        await Eventually.Holds(() => handled.Contains(1), "a later message is handled");

        await node.Abort();
        node.Start();
        await JoinAsync();
        await node.Orders.AppendAsync(new Order(2, "Ann"));
        await Eventually.Holds(() => handled.Contains(2), "a message is handled after the restart");

        Task JoinAsync() => node.Orders.ConsumeAsync("billing", order =>
        {
            handled.Enqueue(order.Value.Number);
            return Task.CompletedTask;
        }).WaitAsync(Eventually.DefaultTimeout);
    }

    /// <summary>
    /// An advertisement's address must equal its key, because a timer removes the advertisement by that address an hour
    /// after its node became unreachable.
    /// </summary>
    [Fact]
    public async Task Advertisement_with_an_empty_or_foreign_address_is_skipped()
    {
        await using var node = new DurableNode("node", Folder).Start();
        var presence = await node.Flood.Services.PresenceAsync();
        await AppendAsync(node, NodeAdvertisement.Topic, "empty", Minimal(""));
        await AppendAsync(node, NodeAdvertisement.Topic, "another key", Minimal(AddressOf(1)));
        await Eventually.Holds(
            () => InvalidRecords.CountOf(node.Flood, NodeAdvertisement.Topic) == 2, "both records are counted");
        Assert.Single(presence.Incarnations().Advertised);
    }

    [Fact]
    public void Golden_records_of_earlier_releases_are_valid()
    {
        Assert.All(GoldenRecords("nodes"), json => NodeAdvertisement.Codec.Decode(Encoding.UTF8.GetBytes(json)));
        Assert.All(GoldenRecords("letters"), json => DirectMessage.Codec.Decode(Encoding.UTF8.GetBytes(json)));
    }

    [Fact]
    public void Advertisement_without_optional_properties_has_empty_lists()
    {
        var advertisement = NodeAdvertisement.Codec.Decode(Minimal(AddressOf(1)));
        Assert.Empty(advertisement.Shares);
        Assert.Empty(advertisement.Answers);
    }

    [Fact]
    public async Task Node_replaces_an_invalid_record_under_its_own_key()
    {
        await using var node = new DurableNode("node", Folder).Start();
        var presence = await node.Flood.Services.PresenceAsync();
        await AppendAsync(node, NodeAdvertisement.Topic, presence.Address, "{}"u8.ToArray());
        await Eventually.HoldsAsync(
            async () => await presence.ReadPeerAsync(presence.Address) is not null, "the record is valid again");
    }

    private static string[] GoldenRecords(string topic) =>
        File.ReadAllLines(Repository.PathOf($"tests/FloodActors.Groups.Tests/Formats/{topic}.jsonl"));

    private static bool IsInvalidRecordWarning(LogEvent line) =>
        line.Message.ToString()!.StartsWith("Skipped an invalid record", StringComparison.Ordinal);

    private static string AddressOf(int node) => $"akka.tcp://flood@node-{node}.invalid:4053/system/flood";

    private static byte[] Minimal(string address) => Encoding.UTF8.GetBytes(
        $$"""{"address":"{{address}}","name":"n","since":"2026-01-01T00:00:00Z","links":[],"lost":[]}""");

    private static string Advertisement(int node, string peer) =>
        $$"""
        {"address":"{{AddressOf(node)}}","name":"n","since":"2026-01-01T00:00:00Z","links":["{{peer}}"],
         "lost":["{{AddressOf(node + 1)}}"],"shares":[{"name":"a/b","id":7,"rule":"","isAtWork":true}],
         "answers":["status"],"about":{"zone":"west"} }
        """;

    private static string Request(int id, string to) =>
        $$"""
        {"id":"{{new Guid(id, 0, 0, new byte[8])}}","from":"{{AddressOf(0)}}","to":["{{to}}"],"name":"status",
         "within":5000,"body":{"verbose":true} }
        """;

    private static async Task AppendAsync(DurableNode node, string topic, string? key, byte[] record) =>
        Assert.IsType<Appended>(await node.Flood.Topic(topic, new RawJsonCodec()).AppendAsync(record, key));

    /// <summary>Labels arbitrary bytes as JSON.</summary>
    private sealed class RawJsonCodec : IFloodCodec<byte[]>
    {
        public string Name => "json";

        public void Encode(byte[] value, IBufferWriter<byte> into) => into.Write(value);

        public byte[] Decode(ReadOnlyMemory<byte> body) => body.ToArray();
    }
}
