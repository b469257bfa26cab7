using Akka.Event;
using FloodActors.Diagnostics;
using FloodActors.Tests.Actors;

namespace FloodActors.Tests.Diagnostics;

/// <summary>Tests the warnings that nodes log when a link accidentally merges two separate clusters (floods).</summary>
public sealed class AccidentalNetworkMergeDetectorTests
{
    [Fact]
    public async Task Unlabelled_node_that_bridges_two_labelled_clusters_causes_a_warning_on_all_three_nodes()
    {
        await using var production = TestNode.Start("p", "flood.label = production");
        await using var staging = TestNode.Start("s", "flood.label = staging");
        await using var forgotten = TestNode.Start("f");
        var told = new[] { production, staging, forgotten }.Select(Warnings).ToArray();
        await forgotten.Flood.ConnectAsync(production.Address);
        await forgotten.Flood.ConnectAsync(staging.Address);
        await Eventually.Holds(() => told.All(lines => lines.Any()), "every node has logged a warning");
        Assert.Contains("f has no flood.label, so it can join the flood 'production'", Assert.Single(told[0]));
        Assert.Contains("f has no flood.label, so it can join the flood 'staging'", Assert.Single(told[1]));
        Assert.Matches("joins two floods: '(production', by .* p, and 'staging|staging', by .* s, and 'production)'",
            Assert.Single(told[2]));
    }

    [Fact]
    public async Task Merging_two_unlabelled_clusters_logs_a_warning_but_adding_a_new_node_does_not()
    {
        await using var a = TestNode.Start("a");
        await using var a2 = TestNode.Start("a2");
        await using var b = TestNode.Start("b");
        await using var b2 = TestNode.Start("b2");
        await a.Flood.ConnectAsync(a2.Address);
        await b.Flood.ConnectAsync(b2.Address);
        await a2.Flood.AppendAsync("of the one");
        await b2.Flood.AppendAsync("of the other");
        await Eventually.Holds(() => a.Received.Count + b.Received.Count == 2, "each flood has its message");
        var (atA, atB) = (new MergeDetectorHarness(a), new MergeDetectorHarness(b));
        await Task.WhenAll(atA.Check(), atB.Check());

        await a.Flood.ConnectAsync(b.Address);
        await Task.WhenAll(atA.UntilDone("b"), atB.UntilDone("a"));
        Assert.Contains("b has brought messages from a previously unknown flood", Assert.Single(atA.Logged));
        Assert.Contains("a has brought messages from a previously unknown flood", Assert.Single(atB.Logged));

        // The new node gets all messages from one node before it links with the other.
        await using var newcomer = TestNode.Start("n");
        await newcomer.Flood.ConnectAsync(b.Address);
        await newcomer.Flood.WhenCaughtUpAsync();
        await newcomer.Flood.ConnectAsync(a.Address);
        await atA.UntilDone("n");
        Assert.Single(atA.Logged);
    }

    [Theory]
    [InlineData(false, 1, true)]
    [InlineData(true, 1, false)] // Both peers belong to one flood.
    [InlineData(false, 3_600_000, false)] // All nodes are still starting.
    public async Task New_node_warns_if_its_first_links_bridge_two_established_clusters(
        bool areLinked, long startMs, bool warns)
    {
        await using var production = TestNode.Start("production");
        await using var production2 = TestNode.Start("production2");
        await using var staging = TestNode.Start("staging");
        await production.Flood.ConnectAsync(production2.Address);
        if (areLinked) await production.Flood.ConnectAsync(staging.Address);
        await production2.Flood.Topic("orders", FloodCodec.Text).AppendAsync("real");
        await staging.Flood.Topic("orders", FloodCodec.Text).AppendAsync("test");
        await Eventually.Holds(
            () => production.Received.Count + staging.Received.Count == (areLinked ? 3 : 1), "the messages spread");

        await using var pod = TestNode.Start("pod");
        await Task.WhenAll(pod.Flood.ConnectAsync(staging.Address), production.Flood.ConnectAsync(pod.Address));
        var detector = new MergeDetectorHarness(pod, startMs);
        await detector.UntilSynced("staging");
        await detector.UntilDone("production");

        Assert.Equal(warns ? 1 : 0, detector.Logged.Count(line => line.Contains("the two floods have merged")));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Established_node_warns_about_a_new_bridge_that_has_seen_only_recent_messages(bool linksAtOnce)
    {
        await using var production = TestNode.Start("production");
        await using var production2 = TestNode.Start("production2");
        await using var staging = TestNode.Start("staging");
        await production.Flood.ConnectAsync(production2.Address);
        await production2.Flood.Topic("orders", FloodCodec.Text).AppendAsync("real");
        await staging.Flood.Topic("orders", FloodCodec.Text).AppendAsync("test");
        await Eventually.Holds(() => production.Received.Count == 1, "production has its message");
        var established = new MergeDetectorHarness(production);
        await established.UntilDone("production2");

        await using var pod = TestNode.Start("pod");
        var toStaging = pod.Flood.ConnectAsync(staging.Address);
        if (!linksAtOnce) await Eventually.Holds(() => pod.Received.Count == 1, "the pod has staging's message");
        await Task.WhenAll(toStaging, production.Flood.ConnectAsync(pod.Address));
        await Eventually.Holds(
            () => production.Received.Count == 2 && pod.Received.Count == 2, "the messages have crossed");
        var starting = new MergeDetectorHarness(pod, startMs: 3_600_000);
        await starting.UntilSynced("staging");
        await Task.WhenAll(starting.UntilDone("production"), established.UntilDone("pod"));

        Assert.Empty(starting.Logged);
        Assert.Contains("pod has brought messages from a previously unknown flood", Assert.Single(established.Logged));
    }

    [Fact]
    public async Task Healing_a_long_partition_is_not_reported_as_a_merge()
    {
        // With a capacity of one, the messages that both sides had before the partition are evicted from memory. The
        // nodes also discard their state for the disconnected peer.
        const string Short = "flood.capacity = 1";
        await using var a = TestNode.Start("a", Short);
        await using var a2 = TestNode.Start("a2", Short);
        await using var b = TestNode.Start("b", Short);
        await using var b2 = TestNode.Start("b2", Short);
        var (atA, atB) = (new MergeDetectorHarness(a), new MergeDetectorHarness(b));
        await a.Flood.ConnectAsync(a2.Address);
        await b.Flood.ConnectAsync(b2.Address);
        await a.Flood.ConnectAsync(b.Address);
        await Task.WhenAll(atA.UntilDone("b"), atB.UntilDone("a"));
        await a2.Flood.AppendAsync("when they were one");
        await b2.Flood.AppendAsync("when they were one, too");
        await Eventually.Holds(() => a.Received.Count == 2 && b.Received.Count == 2, "a and b have both messages");
        await Task.WhenAll(atA.Check(), atB.Check());

        await a.Flood.DisconnectAsync(b.Address);
        await Eventually.HoldsAsync(async () => (await b.Flood.PeersAsync()).Count == 1, "a and b are disconnected");
        await a2.Flood.AppendAsync("of the one part");
        await b2.Flood.AppendAsync("of the other part");
        await Eventually.Holds(() => a.Received.Count == 3 && b.Received.Count == 3, "each side has its message");
        await Task.WhenAll(atA.Check(), atB.Check());
        await a.Flood.ConnectAsync(b.Address);
        await Task.WhenAll(atA.UntilDone("b"), atB.UntilDone("a"));
        Assert.Empty(atA.Logged.Concat(atB.Logged));
    }

    private static IEnumerable<string> Warnings(TestNode node) =>
        AkkaLogCollector.Of(node.System, typeof(Warning)).Messages;

    /// <summary>
    /// Runs the merge detector on a node. By default, the detector has no start-up period during which it would stay
    /// silent.
    /// </summary>
    private sealed class MergeDetectorHarness(TestNode node, long startMs = 0)
    {
        private readonly AkkaLogCollector _log = new();
        private AccidentalNetworkMergeDetector? _detector;

        public IEnumerable<string> Logged => _log.Messages;

        public Task<bool> Check() => node.Flood.Inspect(inside =>
        {
            _detector ??= new AccidentalNetworkMergeDetector(inside, _log, startMs);
            _detector.Check();
            return true;
        });

        /// <summary>
        /// Waits until the initial sync with the peer is done and the clock has advanced since the link came up, then
        /// runs the merge detector.
        /// </summary>
        public async Task UntilDone(string peer)
        {
            await UntilSynced(peer);
            await Check();
        }

        public async Task UntilSynced(string peer)
        {
            while (!await node.Flood.Inspect(inside => inside.State.Peers.Exists(
                its => its.Id == peer && its.InitialSync.IsDone && its.Link!.UpAt < inside.At.Now))) await Task.Yield();
        }
    }
}
