using System.Diagnostics;
using System.Text;
using FloodActors.Hosting.Admin;
using FloodActors.Payloads;

namespace FloodActors.Host.Tests.Queries;

/// <summary>Pins the JSON of events and statistics byte for byte, because scripts read it.</summary>
public sealed class EventJsonTests
{
    private const string Time = "\"time\":\"2026-01-02T03:04:05.0000000Z\"";

    private static readonly DateTimeOffset Received = new(2026, 1, 2, 3, 4, 5, TimeSpan.Zero);
    private static readonly PayloadCodec Decoder = new(PayloadOptions.Of(new FloodSettings()));

    [Fact]
    public void Events_have_their_fields_in_order()
    {
        AssertEvent("""{"event":"connected","peer":"<é>"}""", new PeerConnected("<é>", "h:1", true, 0));
        AssertEvent("""{"event":"caught-up","peer":"a"}""", new PeerCaughtUp("a"));
        AssertEvent(
            """{"event":"disconnected","peer":"a","reason":"\"r\"","left":false}""",
            new PeerDisconnected("a", "\"r\"", default));
        AssertEvent("""{"event":"refused","peer":"a","reason":"r"}""", new PeerRefused("a", "r", default));
        AssertEvent("""{"event":"unreachable","address":"h:1","hint":null}""", new PeerUnreachable("h:1", null));
        AssertEvent("""{"event":"lagged","peer":"a","skipped":3}""", new PeerLagged("a", 5) { History = 2 });
        AssertEvent("""{"event":"lagged","peer":"a","skipped":4}""", new PeerForgotten("a", 4));
        AssertEvent("""{"event":"lagged","peer":null,"skipped":0}""", new SubscriberLagged(0));
        AssertEvent("""{"event":"missed","count":0}""", new MessagesMissed(0));
        AssertEvent("""{"event":"rejected","reason":"r"}""", new MessageRejected(new(RejectReason.TooLarge, "r"), 1));
        AssertEvent("""{"event":"store-failed","reason":"r"}""", new StoreFailed("r"));
        AssertEvent("""{"event":"store-recovered","missed":0}""", new StoreRecovered(0));
    }

    [Fact]
    public void Other_events_are_errors_with_a_text()
    {
        var id = new MessageId(1, 2);
        AssertError($"message {id} from a was rejected: r", new MessageRefused("a", id, "r"));
        AssertError($"2 messages from a were rejected, the last of them {id}: r", new MessageRefused("a", id, "r", 2));
        AssertError($"message {id} was not sent to a: r", new MessageNotSent("a", id, "r"));
        AssertError($"2 messages were not sent to a, the last of them {id}: r", new MessageNotSent("a", id, "r", 2));
        AssertError(
            "2 missing messages will be dropped if they arrive later: an origin left more gaps than "
                + "flood.seen.max-intervals",
            new MessagesGivenUp(2));
        const string Rest = "(flood.seen.max-origins); late duplicates from an evicted origin are delivered again";
        AssertError(
            $"origin 000000000000000a was evicted from the deduplication window {Rest}", new OriginForgotten(10));
        AssertError(
            $"2 origins were evicted from the deduplication window, the last of them 000000000000000a {Rest}",
            new OriginForgotten(10, 2));
        AssertError("'s' dead-lettered a message from o: r", new MessageSetAside("s", null, Message("x"u8), "r"));
        AssertError(
            "the durable subscription 's' is stalled; the node's log has the cause", new SubscriberStuck("s", null));
        AssertError("2 messages were deleted before 's' had handled them", new SubscriberMissed("s", null, 2));
        AssertError($"{new ValuesSpared(2)}", new ValuesSpared(2));

        static void AssertError(string text, FloodEvent happened) =>
            AssertEvent($$"""{"event":"error","message":"{{text}}"}""", happened);
    }

    [Fact]
    public void Messages_omit_absent_fields_and_write_each_kind_of_payload()
    {
        AssertPayload("\"<é>\\n\"", Message("<é>\n"u8));
        AssertPayload("""{"a":[1,null]}""", Message("""{"a":[1,null]}"""u8, PayloadKind.Json));
        AssertPayload("""{"base64":"/w=="}""", Message([0xFF]));
        AssertPayload("""{"base64":"eA=="}""", Message("x"u8, PayloadKind.Bytes));
        AssertPayload("\"a\",\"size\":4", Message("aéb"u8), maxBytes: 2);
        AssertPayload("\"\",\"size\":3", Message("abc"u8, PayloadKind.Bytes), maxBytes: 2);
        AssertEvent("""{"event":"dropped","payload":"ab","size":3}""", new MessageDropped(Message("abc"u8)), 2);

        var removal = new FloodMessage(
            default, PayloadKind.Text, default, new Origin(1, "o", "s"), -1, Received.UtcTicks, "p", 2, null)
        {
            Header = MessageHeader.Create(
                default(ActivityContext), TopicCodecAndKey.Of("t", "text").WithKey("k", removes: true)),
        };
        AssertEvent(
            """{"event":"message","peer":"p","origin":"o","stream":"s","topic":"t","key":"k","removed":true,"""
                + $"\"payload\":\"\",\"hops\":2,{Time}}}",
            new MessageReceived(removal));

        static void AssertPayload(string payload, FloodMessage message, int maxBytes = int.MaxValue) => AssertEvent(
            $$"""{"event":"message","peer":null,"origin":"o","payload":{{payload}},"hops":0,"position":0,{{Time}}}""",
            new MessageAppended(message), maxBytes);
    }

    [Fact]
    public void Statistics_list_the_counters_then_the_gauges_rejections_and_store()
    {
        var stats = new FloodStats
        {
            Peers = 1, LogCount = 2, LogBytes = 3, RetainedBytes = 4, Seen = 5, AppendsWaiting = 6, Keys = 7,
            KeyBytes = 8, Rejected = new Dictionary<RejectReason, long> { [RejectReason.TooLarge] = 9 },
            Store = new StoreStats { Messages = 1, Bytes = 2, Unsaved = 3, Behind = TimeSpan.FromSeconds(4) },
        };
        var counters = string.Concat(CounterInfo.All.Select(one => $"\"{StatsJson.NameOf(one.Name)}\":0,"));
        const string Rest =
            """
            "peers":1,"logCount":2,"logBytes":3,"retainedBytes":4,"seen":5,"appendsWaiting":6,"keys":7,"keyBytes":8,
            "spared":0,"isCaughtUp":false,"rejected":{"tooLarge":9},
            "store":{"messages":1,"bytes":2,"unsaved":3,"behindMs":4000,"oldest":null,"failure":null}
            """;
        Assert.Equal($"{{{counters}{Rest.ReplaceLineEndings("")}}}", JsonOf(StatsJson.Of(stats)));
        Assert.EndsWith("\"rejected\":{}}", JsonOf(StatsJson.Of(new FloodStats())));
    }

    private static FloodMessage Message(ReadOnlySpan<byte> body, PayloadKind kind = PayloadKind.Text) =>
        new(default, kind, body.ToArray(), new Origin(1, "o", ""), 0, Received.UtcTicks, null, 0, Decoder);

    private static void AssertEvent(string expected, FloodEvent happened, int maxBytes = int.MaxValue) =>
        Assert.Equal(expected, JsonOf(EventView.RecordOf(happened, maxBytes)));

    private static string JsonOf(object record) => Encoding.UTF8.GetString(AdminJson.BytesOf(record).Span);
}
