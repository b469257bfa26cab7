using System.Text;
using FloodActors.Host.Output;
using FloodActors.Host.Terminal;

namespace FloodActors.Host.Tests.Output;

/// <summary>Tests the human-readable status lines.</summary>
public sealed class TextOutputTests
{
    [Fact]
    public void Leaving_node_does_not_print_its_own_departure_once_for_each_peer()
    {
        var text = Written(output =>
        {
            output.OnEvent(new PeerDisconnected("b", "b left the flood", LinkEnd.Leaving) { HasLeft = true });
            output.OnEvent(new PeerDisconnected("c", "a left the flood", LinkEnd.Leaving));
        });
        Assert.Contains("* b left the flood", text, StringComparison.Ordinal);
        Assert.DoesNotContain("* a left the flood", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Peer_that_may_be_starting_is_reported_differently_from_an_unreachable_peer()
    {
        var text = Written(output =>
        {
            output.OnEvent(new PeerUnreachable("akka.tcp://flood@b:1/user/flood", "refused") { MayBeStarting = true });
            output.OnEvent(new PeerUnreachable("akka.tcp://flood@c:1/user/flood", "write that"));
        });
        Assert.Contains(
            "* waiting for b:1, which does not answer yet (refused; that node needs --hostname b to ", text,
            StringComparison.Ordinal);
        Assert.Contains("* c:1 is unreachable; retrying (write that)", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Missed_message_count_of_a_slow_peer_excludes_messages_from_before_it_joined()
    {
        var text = Written(output =>
        {
            output.OnEvent(new PeerLagged("new", 66) { History = 66 });
            output.OnEvent(new PeerLagged("slow", 66) { History = 25 });
        });
        Assert.Equal("* slow was disconnected or is too slow, and may have missed 41 messages", text.Trim());
    }

    [Fact]
    public void Burst_of_skipped_messages_is_reported_in_a_few_lines_with_the_exact_total()
    {
        var lines = Written(output =>
        {
            for (var i = 0; i < 5000; i++) output.OnEvent(new SubscriberLagged(2));
            output.Flush();
        }).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.InRange(lines.Length, 2, 50);
        Assert.Equal(10_000, lines.Sum(line => int.Parse(line.Split(' ')[6], null)));
    }

    [Fact]
    public async Task Rate_limited_count_of_skipped_messages_is_printed_when_the_interval_ends()
    {
        var reports = new System.Collections.Concurrent.ConcurrentQueue<long>();
        using var intervals = new SemaphoreSlim(0);
        var reporter = new SkippedMessageReporter(reports.Enqueue, intervals.WaitAsync);
        foreach (var skipped in new[] { 1, 2, 3 }) reporter.Add(skipped);
        Assert.Equal([1L], reports);
        intervals.Release();
        await Eventually.Holds(() => reports.Count == 2, "the sum is reported");
        Assert.Equal([1L, 5L], reports);
    }

    [Theory, InlineData(1, "1 message was"), InlineData(2, "2 messages were")]
    public void Status_line_agrees_with_the_number_of_messages(long count, string expected) => Assert.Equal(
        $"* gone did not reconnect: {expected} not sent to it",
        Written(output => output.OnEvent(new PeerForgotten("gone", count))).Trim());

    [Fact]
    public void Headers_of_a_message_are_shown_as_text_and_as_JSON()
    {
        var message = new FloodMessage(default, PayloadKind.Bytes, new byte[1], new(1, "a", ""), 0, 0, "a", 1, null)
        {
            Header = MessageHeader.WithHeaders(
                TopicCodecAndKey.Of("t", "bytes").Header(false), new Dictionary<string, string> { ["Tenant"] = "x" }),
        };
        using var json = new MemoryStream();
        using (var sink = new BufferedLineWriter(json)) new JsonOutput(sink).StoredMessage(message);

        Assert.Contains("[t, Tenant=x]", Written(output => output.StoredMessage(message)), StringComparison.Ordinal);
        Assert.Contains(
            "\"headers\":{\"Tenant\":\"x\"}", Encoding.UTF8.GetString(json.ToArray()), StringComparison.Ordinal);
    }

    private static string Written(Action<TextOutput> write)
    {
        using var stream = new MemoryStream();
        using (var sink = new BufferedLineWriter(stream))
            write(new TextOutput(sink, new TerminalCapabilities(true, false, false, false), () => 200));
        return Encoding.UTF8.GetString(stream.ToArray());
    }
}
