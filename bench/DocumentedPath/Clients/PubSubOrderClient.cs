using Akka.Actor;
using Akka.Cluster.Tools.PublishSubscribe;

namespace DocumentedPath.Clients;

/// <summary>
/// An Akka.Cluster node with DistributedPubSub and Akka's default transport and serializer. The mediator has no
/// backpressure, so the publisher limits its backlog with markers that every subscriber answers.
/// </summary>
internal sealed class PubSubOrderClient(string address, bool isPublisher) : IOrderClient
{
    private const string Topic = "orders";
    private const int BytesPerMarker = 128 << 10;
    private const int MaxMarkersInFlight = 8;

    private static readonly SemaphoreSlim s_answers = new(MaxMarkersInFlight * Deployment.SubscriberCount);

    // The largest message exceeds the default frame size. Under full load, heartbeats queue behind messages.
    private readonly ActorSystem _system = ActorSystem.Create("bench", $$"""
        akka {
          loglevel = off
          stdout-loglevel = off
          actor.provider = cluster
          cluster.seed-nodes = ["akka.tcp://bench@{{address}}"]
          cluster.failure-detector.acceptable-heartbeat-pause = 60s
          remote.retry-gate-closed-for = 500ms
          remote.dot-netty.tcp {
            hostname = 127.0.0.1
            port = {{(isPublisher ? address.Split(':')[1] : "0")}}
            maximum-frame-size = 256000b
          }
        }
        """);

    private IActorRef? _answerCounter;
    private int _bytesSinceMarker;

    private IActorRef Mediator => field ??= DistributedPubSub.Get(_system).Mediator;

    public Task StartPublisherAsync(IServiceProvider services)
    {
        _answerCounter = _system.ActorOf(Props.Create(() => new AnswerCounter()));
        return Mediator.Ask(GetTopics.Instance);
    }

    public Task StartSubscriberAsync(IServiceProvider services, Action<Order> handler) =>
        Mediator.Ask(new Subscribe(Topic, _system.ActorOf(Props.Create(() => new OrderSubscriber(handler)))));

    public async ValueTask PublishAsync(Order order)
    {
        Mediator.Tell(new Publish(Topic, order), ActorRefs.NoSender);
        _bytesSinceMarker += Order.MinBytes + order.Lines[0].Product.Length;
        if (_bytesSinceMarker < BytesPerMarker) return;
        _bytesSinceMarker = 0;
        for (var i = 0; i < Deployment.SubscriberCount; i++) await s_answers.WaitAsync();
        Mediator.Tell(new Publish(Topic, "marker"), _answerCounter);
    }

    private sealed class AnswerCounter : UntypedActor
    {
        protected override void OnReceive(object message) => s_answers.Release();
    }

    private sealed class OrderSubscriber(Action<Order> handler) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is Order order) handler(order);
            else Sender.Tell(message);
        }
    }
}
