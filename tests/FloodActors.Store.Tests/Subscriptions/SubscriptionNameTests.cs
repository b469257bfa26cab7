using System.Collections.Concurrent;
using Akka.Actor;

namespace FloodActors.Store.Tests;

/// <summary>Tests the ownership and the limit of durable subscription names.</summary>
public sealed class SubscriptionNameTests : InFolder
{
    /// <summary>
    /// A parent actor creates children that subscribe under the same name. It waits for each child to terminate before
    /// it creates the next.
    /// </summary>
    [Fact]
    public async Task Replacement_child_actor_takes_over_the_subscription_name()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        const int Children = 160;
        var subscribed = new ConcurrentQueue<string>();
        node.Create(Props.Create(() => new SubscriberRespawningActor(node.Flood, Children, subscribed)));

        await Eventually.Holds(() => subscribed.Count == Children, "each child has subscribed, or was refused");
        Assert.All(subscribed, outcome => Assert.Equal("", outcome));
        Assert.Single(await node.Flood.Store.ListSubscriptionsAsync());
    }

    [Fact]
    public async Task New_name_is_rejected_at_the_limit_and_the_node_keeps_running()
    {
        await using var node = new RestartableNode(
            "a", Folder, settings => settings with { ListenerMaxNames = 3 });
        node.Start();
        Task Subscribe(string name) => node.Orders.OnEachAsync(_ => { }, new() { DurableName = name });
        for (var i = 0; i < 3; i++) await Subscribe($"tenant {i}");
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(() => Subscribe("tenant 3"));
        Assert.Contains("flood.listener.max-names", refused.Message);

        await node.Append("still here");
        Assert.Equal(3, (await node.Flood.Store.ListSubscriptionsAsync()).Count);
    }

    private sealed class SubscriberRespawningActor : ReceiveActor
    {
        private int _made;

        public SubscriberRespawningActor(Flood flood, int max, ConcurrentQueue<string> subscribed)
        {
            Make();
            Receive<Terminated>(_ =>
            {
                if (_made < max) Make();
            });

            void Make()
            {
                _made++;
                Context.Watch(Context.ActorOf(Props.Create(() => new SubscribeThenStopActor(flood, subscribed))));
            }
        }
    }

    private sealed class SubscribeThenStopActor : ReceiveActor
    {
        public SubscribeThenStopActor(Flood flood, ConcurrentQueue<string> subscribed)
        {
            var self = Self;
            Receive<string>(outcome =>
            {
                subscribed.Enqueue(outcome);
                Context.Stop(Self);
            });
            flood.Topic<string>("orders").SubscribeAsync(self, new SubscriptionOptions { DurableName = "billing" })
                .ContinueWith(task => task.Exception?.GetBaseException().Message ?? "", TaskScheduler.Default)
                .PipeTo(self);
        }
    }
}
