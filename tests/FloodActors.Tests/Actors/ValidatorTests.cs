using System.Diagnostics;
using Akka.Event;

namespace FloodActors.Tests.Actors;

public sealed class ValidatorTests
{
    [Fact]
    public async Task Peer_that_sends_too_many_invalid_messages_is_disconnected_and_both_sides_learn_why()
    {
        await using var strict = TestNode.Start("strict", configure: s => s with
        {
            MaxRejected = 3,
            Validator = new FloodLimits { Topics = { ["config"] = new TopicLimits { Origins = ["control"] } } },
        });
        await using var peer = TestNode.Start("peer");
        Assert.IsType<Connected>(await peer.Flood.ConnectAsync(strict.Address));
        // Wait for the link first: invalid messages that predate the link do not count towards max-rejected.
        await strict.Flood.WhenConnectedAsync();
        for (var i = 0; i < 4; i++) await peer.Flood.Topic<string>("config").AppendAsync($"mine {i}");
        foreach (var node in (TestNode[])[strict, peer])
        {
            await Eventually.Holds(
                () => node.Events.OfType<PeerDisconnected>().Any(e =>
                    e.Cause == LinkEnd.Rejected
                    && e.Reason.Contains("its origin may not append to its topic", StringComparison.Ordinal)),
                "the link has closed with the validator's reason");
        }
        Assert.Equal(4, (await strict.Flood.StatsAsync()).RejectedFromPeer);
        Assert.Empty((await strict.Flood.DataAsync()).Messages);
        // The peer reconnects, and valid messages are delivered.
        await peer.Flood.WhenConnectedAsync();
        await peer.Flood.AppendAsync("hello");
        await Eventually.Holds(() => strict.Received.Contains("hello"), "the valid message arrives");
        var info = Assert.Single(await strict.Flood.PeersAsync());
        Assert.Equal([KeyValuePair.Create("its origin may not append to its topic", 4L)], info.Refused);
    }

    [Fact]
    public async Task Local_appends_are_validated_and_throwing_or_slow_validator_calls_are_counted()
    {
        await using var node = TestNode.Start("node", configure: s => s with
        {
            Validator = new ScriptedValidator(), ValidatorTime = ScriptedValidator.TimeLimit,
        });
        var rejected = Assert.IsType<Rejected>(await node.Flood.AppendAsync("no"));
        Assert.Equal(
            new FloodRejection(RejectReason.NotAllowed, "This node's validator refuses the message: it says no"),
            rejected.Rejection);
        Assert.IsType<Rejected>(await node.Flood.AppendAsync("throw"));
        Assert.IsType<Appended>(await node.Flood.AppendAsync("slow"));
        var stats = await node.Flood.StatsAsync();
        Assert.Equal((1, 2), (stats.ValidatorFailures, stats.Rejected[RejectReason.NotAllowed]));
        Assert.True(stats.ValidatorSlow >= 1);
    }

    [Fact]
    public async Task Blocked_validator_call_is_reported_while_it_runs_and_the_node_resumes_afterwards()
    {
        using var stuck = new BlockingValidator();
        await using var node = TestNode.Start("node", configure: s => s with { Validator = stuck });
        await using var peer = TestNode.Start("peer");
        var warnings = AkkaLogCollector.Of(node.System, typeof(Warning)).Lines;
        Assert.IsType<Connected>(await peer.Flood.ConnectAsync(node.Address));
        Assert.Null(node.Flood.RunningValidation);
        try
        {
            await peer.Flood.Topic<string>("config").AppendAsync("on", key: "light");
            await Eventually.Holds(
                () => node.Flood.RunningValidation is not null, "the running validator call is reported");
            var stats = node.Flood.StatsAsync();
            var running = node.Flood.RunningValidation!;
            Assert.Equal(
                ("config", "light", "peer", "peer"), (running.Topic, running.Key, running.Origin, running.Peer));
            Assert.True(running.Duration >= TimeSpan.FromSeconds(1));
            const string expected = "a value of the key 'light' of the topic 'config', appended on 'peer' and received "
                + "from 'peer'";
            await Eventually.Holds(
                () => warnings.Count(line => line.Contains(expected, StringComparison.Ordinal)) >= 2,
                "the blocked validator call has been logged twice");
            Assert.False(stats.IsCompleted);
            Assert.Null(peer.Flood.RunningValidation);

            stuck.Release();
            Assert.Equal(1, (await stats).ValidatorSlow);
        }
        finally
        {
            stuck.Release();
        }
        Assert.Null(node.Flood.RunningValidation);
        await peer.Flood.AppendAsync("hello");
        await Eventually.Holds(() => node.Received.Contains("hello"), "the node delivers messages again");
    }

    /// <summary>A validator that blocks until it is released.</summary>
    private sealed class BlockingValidator : IFloodValidator, IDisposable
    {
        private readonly ManualResetEventSlim _mayGo = new();

        public FloodVerdict Check(in FloodCandidate candidate)
        {
            _mayGo.Wait();
            return FloodVerdict.Accept;
        }

        public void Release() => _mayGo.Set();

        public void Dispose() => _mayGo.Dispose();
    }

    private sealed class ScriptedValidator : IFloodValidator
    {
        public static TimeSpan TimeLimit => TimeSpan.FromMilliseconds(1);

        public FloodVerdict Check(in FloodCandidate candidate)
        {
            switch (System.Text.Encoding.UTF8.GetString(candidate.Body.Span))
            {
                case "no": return FloodVerdict.Reject("it says no");
                case "throw": throw new InvalidOperationException("it throws");
                case "slow":
                    // Being slow is the input under test. The node reads this clock too, so load has no effect.
                    var start = Stopwatch.GetTimestamp();
                    SpinWait.SpinUntil(() => Stopwatch.GetElapsedTime(start) > TimeLimit);
                    return FloodVerdict.Accept;
                default: return FloodVerdict.Accept;
            }
        }
    }
}
