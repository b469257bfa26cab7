using FloodActors.Nodes;
using FloodActors.Subscriptions;

namespace FloodActors.Tests.Nodes;

public sealed class OverrunSubscriberTests
{
    [Theory, InlineData(20, true), InlineData(40, false)]
    public void Starved_subscriber_holds_publishers_only_while_the_log_has_its_messages(int mebibytes, bool holds)
    {
        var node = new NodeHarness(_ => new FloodSettings { Topics = ["t: capacity = 10"] });
        var (overload, subscriber) = (node.Node.Flow.Overload, new StarvedSubscriber());
        node.Node.OnDemand(node.Node.Subscribe(subscriber, wantsDrops: false, replay: false), subscriber, node.Time);
        overload.Rates.Add(route: 100, cost: mebibytes << 20, node.Time.Now);

        for (var i = 0; i < 16 * mebibytes; i++) node.Append($"{i}".PadRight(64 << 10));
        node.Advance(TimeSpan.FromMilliseconds(500));

        Assert.Equal(holds, overload.Reason == PacingReason.StarvedReader);
    }

    /// <summary>Takes one batch, and then gets no CPU time for its handler.</summary>
    private sealed class StarvedSubscriber : SubscriberBatchDemand, ISubscriberDriver
    {
        public override long? HandlerMs => 0;

        public void Deliver(SubscriberBatchDemand demand) => Assert.Same(this, demand);
    }
}
