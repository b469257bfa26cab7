using System.Collections.Concurrent;
using Akka.Event;

namespace FloodActors.Tests.Actors;

/// <summary>
/// Topics named <c>$flood.*</c> are reserved. Only those that the library itself uses are exempt from the application's
/// validator and key quota.
/// </summary>
public sealed class ReservedTopicTests
{
    [Fact]
    public async Task Invalid_messages_on_an_unknown_reserved_topic_are_dropped_and_the_peer_stays_connected()
    {
        await using var strict = TestNode.Start("strict", "flood.max-rejected = 1", settings => settings with
        {
            Validator = new FloodLimits
            {
                MaxSize = 1000, OnlyTheseTopics = true, Topics = { ["chat"] = new(), ["$flood.allowed"] = new() },
            },
        });
        await using var later = TestNode.Start("later");
        await later.Flood.ConnectAsync(strict.Address);
        var large = new string('x', 2000);

        Assert.IsType<Rejected>(await Topic(strict, "$flood.anything").AppendAsync("local"));
        for (var i = 0; i < 5; i++) await Topic(later, "$flood.anything").AppendAsync(large + i);
        await Topic(later, "$flood.allowed").AppendAsync("small");
        await Topic(later, "$flood.shared").AppendAsync(large);
        await Topic(later, "chat").AppendAsync("last");
        await Eventually.Holds(() => strict.Received.Contains("last"), "the last message arrives");

        Assert.Equal(["$flood.allowed", "$flood.shared", "chat"], await TopicsInLog(strict));
        Assert.Equal(5, (await strict.Flood.StatsAsync()).Ignored);
        Assert.Empty(strict.Events.OfType<PeerDisconnected>());
    }

    /// <summary>An earlier node treats <c>$flood.freed</c> as this node treats a topic of a later release.</summary>
    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Expiring_value_of_an_unknown_reserved_topic_reaches_no_subscriber_and_ends_no_link(bool isStrict)
    {
        await using var earlier = TestNode.Start("earlier", "flood.max-rejected = 1", settings => settings with
        {
            Validator = new FloodLimits { OnlyTheseTopics = isStrict, Topics = { ["chat"] = new() } },
        });
        await using var later = TestNode.Start("later");
        var matched = new ConcurrentQueue<string>();
        await using var wildcard = await earlier.Flood.SubscribeAsync<string>(">", message =>
        {
            matched.Enqueue(message.Value);
            return Task.CompletedTask;
        });
        await later.Flood.ConnectAsync(earlier.Address);

        for (var i = 0; i < 5; i++)
            await Topic(later, "$flood.later").AppendAsync(
                "address", new AppendOptions { Key = $"{i}", Lifetime = TimeSpan.FromHours(1) });
        await Eventually.HoldsAsync(
            async () => isStrict
                ? (await earlier.Flood.StatsAsync()).Ignored >= 5
                : await earlier.Flood.Inspect(inside => inside.State.Keys.Latest("$flood.later").Count()) == 5,
            "the values have arrived");
        await later.Flood.Topic<string>("chat").AppendAsync("last");
        await Eventually.Holds(() => !matched.IsEmpty && earlier.Received.Any(), "the last message arrives");

        Assert.Equal(["last"], matched);
        Assert.Single(earlier.Received);
        Assert.Empty(earlier.Events.OfType<PeerDisconnected>());
    }

    [Fact]
    public async Task Keys_in_a_reserved_topic_that_the_library_does_not_use_count_towards_the_key_limit()
    {
        await using var node = TestNode.Start("node", "flood.keys.max-count = 1");
        Assert.IsType<Appended>(await Topic(node, "$flood.anything").AppendAsync("value", "first"));
        Assert.IsType<Rejected>(await Topic(node, "$flood.anything").AppendAsync("value", "second"));
        Assert.IsType<Appended>(await Topic(node, "$flood.nodes").AppendAsync("value", "third"));
    }

    [Fact]
    public async Task Record_above_the_limits_of_its_topic_is_dropped_counted_and_logged_once()
    {
        await using var node = TestNode.Start("node");
        await using var faulty = TestNode.Start("faulty");
        var warnings = AkkaLogCollector.Of(node.System, typeof(Warning)).Messages;
        await faulty.Flood.ConnectAsync(node.Address);
        var large = new string('x', 300_000);
        Assert.IsType<Rejected>(await Topic(node, "$flood.shared").AppendAsync(large));
        Assert.IsType<Rejected>(await Topic(node, "$flood.votes").AppendAsync(large, "key"));
        Assert.IsType<Rejected>(await Topic(node, "$flood.nodes").AppendAsync("no key"));

        await AppendUnchecked(faulty, "$flood.shared", large.Length, 1);
        await AppendUnchecked(faulty, "$flood.nodes", 10, 2);
        await Topic(faulty, "chat").AppendAsync("last");
        await Eventually.Holds(() => node.Received.Contains("last"), "the last message arrives");
        await Eventually.Holds(() => warnings.Any(IsViolation), "the first violation is logged");

        Assert.Equal(["chat"], await TopicsInLog(node));
        Assert.Equal(2, (await node.Flood.StatsAsync()).Ignored);
        Assert.Contains("262144 bytes for the reserved topic $flood.shared", Assert.Single(warnings, IsViolation));

        static bool IsViolation(string line) => line.StartsWith("A record from faulty", StringComparison.Ordinal);
    }

    private static FloodTopic<string> Topic(TestNode node, string name) => node.Flood.Topic(name, FloodCodec.Text);

    /// <summary>Appends a record without checking the limits of reserved topics, as an older release would.</summary>
    private static Task<bool> AppendUnchecked(TestNode node, string topic, int size, ulong id) =>
        node.Flood.Inspect(inside => inside.State.Append(
            PayloadKind.Bytes, new byte[size], new MessageId(1, id), inside.At, out _,
            MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "bytes"))));

    private static Task<string[]> TopicsInLog(TestNode node) =>
        node.Flood.Inspect(inside => inside.State.Log.Data.Select(message => message.Topic!).ToArray());
}
