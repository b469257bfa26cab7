using Akka.Actor;

namespace FloodActors.Tests.Attacks;

/// <summary>Sends an arbitrary object to a hardened node and to a default node.</summary>
public sealed class ArbitraryObjectRejectionTests
{
    [Fact]
    public async Task Hardened_node_accepts_link_messages_and_rejects_other_objects()
    {
        await using var guarded = TestNode.Start("guarded", FloodHardening.Config().ToString());
        await using var open = TestNode.Start("open");
        await using var other = TestNode.Start("other");
        var (guardedInbox, openInbox) = (Inbox.Create(guarded.System), Inbox.Create(open.System));
        Assert.Equal(new Connected("guarded"), await other.Flood.ConnectAsync(guarded.Address));
        Assert.Equal(new Connected("open"), await other.Flood.ConnectAsync(open.Address));

        Send(other, guarded, guardedInbox);
        Send(other, open, openInbox);
        Assert.IsType<ArbitraryObjectMessage>(openInbox.Receive(Eventually.DefaultTimeout));

        // The connection is ordered, so the object has been rejected by the time this message arrives.
        await other.Flood.AppendAsync("flooded");
        await Eventually.Holds(() => guarded.Received.Contains("flooded"), "the hardened node has the message");
        guardedInbox.AssertEmpty();

        static void Send(TestNode from, TestNode to, Inbox inbox)
        {
            var path = inbox.Receiver.Path.ToStringWithAddress(
                to.System.OwnAddress());
            ((ExtendedActorSystem)from.System).Provider.ResolveActorRef(path).Tell(
                new ArbitraryObjectMessage { Text = "hello" });
        }
    }

    private sealed class ArbitraryObjectMessage
    {
        public string Text { get; set; } = "";
    }
}
