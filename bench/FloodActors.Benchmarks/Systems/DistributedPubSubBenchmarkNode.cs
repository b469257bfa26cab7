using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Tools.PublishSubscribe;

namespace FloodActors.Benchmarks.Systems;

/// <summary>An Akka.Cluster node that publishes and subscribes to one DistributedPubSub topic.</summary>
internal class DistributedPubSubBenchmarkNode : IBenchmarkNode
{
    private const string Topic = "bench";

    private readonly ActorSystem _system;
    private readonly ITestMessageReceiver _receiver;
    private readonly IActorRef _mediator;

    public DistributedPubSubBenchmarkNode(WorkerProcessSettings setup, ITestMessageReceiver receiver)
    {
        // Under full load, heartbeats queue behind messages. That must not mark a node as unreachable.
        _system = RemoteActorSystemFactory.Start(
            "cluster", $"akka.cluster.failure-detector.acceptable-heartbeat-pause = 60s\n{setup.Hocon}");
        _receiver = receiver;
        _mediator = DistributedPubSub.Get(_system).Mediator;
        Address = RemoteActorSystemFactory.AddressOf(_system).ToString();
    }

    public string Address { get; }

    public async Task Join(WorkerProcessSettings setup)
    {
        var cluster = Akka.Cluster.Cluster.Get(_system);
        await cluster.JoinAsync(Akka.Actor.Address.Parse(setup.Addresses[0]));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (cluster.State.Members.Count(member => member.Status == MemberStatus.Up) < setup.Nodes)
            await timer.WaitForNextTickAsync();
        // A sole publisher does not subscribe, because it would receive its own messages.
        if (setup is { HasOnePublisher: true, Index: 0 }) return;
        var joined = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _system.ActorOf(Props.Create(() => new PubSubTopicSubscriberActor(_mediator, _receiver, joined)));
        await joined.Task;
    }

    public void Publish(byte[] message) => _mediator.Tell(new Publish(Topic, Wrap(message)), ActorRefs.NoSender);

    public async ValueTask DisposeAsync() => await _system.Terminate();

    /// <summary>Returns the object to publish for a message. The caller reuses the array.</summary>
    protected virtual object Wrap(byte[] message) => message[..];

    private sealed class PubSubTopicSubscriberActor : UntypedActor
    {
        private readonly ITestMessageReceiver _receiver;
        private readonly TaskCompletionSource _joined;

        public PubSubTopicSubscriberActor(
            IActorRef mediator, ITestMessageReceiver receiver, TaskCompletionSource joined)
        {
            (_receiver, _joined) = (receiver, joined);
            mediator.Tell(new Subscribe(Topic, Self));
        }

        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case byte[] bytes:
                    _receiver.OnMessage(bytes);
                    break;
                case Price price:
                    price.Deliver(_receiver);
                    break;
                case SubscribeAck:
                    _joined.TrySetResult();
                    break;
                default:
                    Unhandled(message);
                    break;
            }
        }
    }
}
