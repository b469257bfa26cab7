using System.Collections.Concurrent;
using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Pattern;
using Akka.Persistence;
using Akka.Routing;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.Stage;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests subscribers that answer <see cref="Identify"/> before they have finished, or never.</summary>
public sealed class ActorSubscriberTests : PlainSystemTest
{
    private const string SmallLog =
        "flood { capacity = 10, max-message-size = 8KiB, max-lag = 64KiB, listener.batch = 8 }";

    private int AdviceCount => Warnings.Count(line => line.Contains("DurableName", StringComparison.Ordinal));

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Slow_routee_does_not_stall_its_pool(bool isSupervised)
    {
        var (system, worker) = (CreateSystem(), Worker(number => number == 0));
        await Numbers(system).SubscribeAsync(
            system.ActorOf(new RoundRobinPool(8).Props(isSupervised ? Supervised(worker) : worker)));

        await PublishAsync(system, 2000);

        await Eventually.Holds(() => Received.Count == 1750, "the other routees have their messages");
        Gate.SetResult();
        await Eventually.Holds(() => Handled.Length == 2000, "the slow routee has caught up");
        Assert.Equal(0, AdviceCount);
    }

    [Fact]
    public async Task Backlog_of_a_slow_routee_above_max_lag_is_skipped_with_a_notice()
    {
        var system = CreateSystem(SmallLog);
        var pool = await SubscribePoolAsync(system, Worker(number => number == 0));

        await PublishInStepAsync(system, pool, 3000);
        Gate.SetResult();

        await Eventually.Holds(
            () => Handled.Length + Received.OfType<SubscriberLagged>().Sum(notice => notice.Skipped) == 3000,
            "every message is handled or reported");
        Assert.InRange(Handled.Length, 1, 2000);
    }

    [Fact]
    public async Task Slow_routee_with_a_bounded_mailbox_gets_every_message()
    {
        var system = CreateSystem(
            """
            flood.listener.batch = 8
            small { mailbox-type = "Akka.Dispatch.BoundedMailbox", mailbox-capacity = 16 }
            small.mailbox-push-timeout-time = 0s
            """);
        var pool = await SubscribePoolAsync(system, Worker(number => number == 0).WithMailbox("small"));

        await PublishInStepAsync(system, pool, 200);
        Gate.SetResult();

        await Eventually.Holds(() => Handled.Length == 200, "every message is handled");
    }

    [Fact]
    public async Task Backlog_of_a_routee_that_stops_is_reported_without_further_traffic()
    {
        var system = CreateSystem();
        var pool = await SubscribePoolAsync(system, Worker(number => number == 0));
        await PublishAsync(system, 20);
        await Eventually.Holds(() => Received.Count == 10, "the other routee has its messages");

        system.Stop(((ActorRefWithCell)pool).Children.Cast<ActorRefWithCell>()
            .MaxBy(routee => routee.Underlying.NumberOfMessages));

        await Eventually.Holds(() => Received.OfType<SubscriberLagged>().Any(), "the loss is reported");
    }

    [Fact]
    public async Task Reference_of_a_stream_stage_gets_every_message_and_nothing_else()
    {
        var (system, stage) = (CreateSystem("flood.listener.batch = 8"), new ReceivingStage(Received));
        Source.FromGraph(stage).To(Sink.Ignore<int>()).Run(system.Materializer());
        await Numbers(system).SubscribeAsync(await stage.Reference.Task);

        await PublishAsync(system, 50);

        await Eventually.Holds(() => Handled.Length == 50, "every message has arrived");
        Assert.Equal((50, 1), (Received.Count, AdviceCount));
    }

    [Fact]
    public async Task Stream_source_that_buffers_its_messages_causes_the_warning()
    {
        var system = CreateSystem();
        await Numbers(system).SubscribeAsync(Source.ActorRef<object>(100, OverflowStrategy.Fail)
            .To(Sink.ForEach<object>(Received.Enqueue)).Run(system.Materializer()));

        await PublishAsync(system, 5);

        await Eventually.Holds(() => Handled.Length == 5, "every message has arrived");
        Assert.Equal(1, AdviceCount);
    }

    [Theory]
    [InlineData("plain", 0), InlineData("priority", 1), InlineData("persistent", 1), InlineData("supervised", 1)]
    public async Task Actors_whose_backlog_is_hidden_cause_one_warning_that_names_the_replying_form(
        string kind, int warnings)
    {
        var system = CreateSystem(
            $"flood.listener.batch = 1\npriority.mailbox-type = \"{typeof(MessagesLast).AssemblyQualifiedName}\"");
        for (var i = 0; i < 2; i++) await Numbers(system).SubscribeAsync(system.ActorOf(PropsOf(kind)));

        await PublishAsync(system, 5);

        await Eventually.Holds(() => Handled.Length == 10, "both actors have every message");
        Assert.Equal(warnings, AdviceCount);
    }

    [Theory]
    [InlineData("persistent", false), InlineData("persistent", true), InlineData("supervised", false)]
    [InlineData("pool", false)]
    public async Task Exception_in_a_Persist_callback_fails_the_attempt_at_once(string kind, bool isGroup)
    {
        var system = CreateSystem(Store);
        var (actor, never) = (system.ActorOf(PropsOf(kind)), TimeSpan.FromHours(1));
        var deadLetters = isGroup
            ? (await Numbers(system).ConsumeAsync("ledger", actor, new() { MaxAttempts = 1, HandlerTimeout = never }))
                .DeadLetters
            : (await Numbers(system).SubscribeAsync(
                actor, new SubscriptionOptions { DurableName = "ledger", MaxAttempts = 1, HandlerTimeout = never }))
                .DeadLetters;

        await PublishAsync(system, Ledger.Invalid + 1);

        await Eventually.HoldsAsync(async () => await deadLetters.CountAsync() > 0, "the attempt has failed");
        Assert.Equal("The number is invalid.", Assert.Single(await deadLetters.ListAsync()).Reason);
    }

    private static Props Supervised(Props child) => BackoffSupervisor.Props(
        Backoff.OnStop(child, "child", TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1), 0, -1));

    private static async Task<IActorRef> SubscribePoolAsync(ActorSystem system, Props routee)
    {
        var pool = system.ActorOf(new RoundRobinPool(2).Props(routee));
        await Numbers(system).SubscribeAsync(pool);
        return pool;
    }

    /// <summary>Publishes slowly enough for the subscription to forward every message if nothing limits it.</summary>
    private static async Task PublishInStepAsync(ActorSystem system, IActorRef pool, int count)
    {
        for (var i = 0; i < count; i++)
        {
            await Numbers(system).PublishAsync(i);
            if (i % 4 == 0)
                await Task.WhenAll(Flood.Get(system).StatsAsync(), pool.Ask<ActorIdentity>(new Identify(null)));
        }
    }

    private Props PropsOf(string kind) => kind switch
    {
        "plain" => Worker(),
        "priority" => Worker().WithMailbox("priority"),
        "persistent" => Props.Create(() => new Ledger(Received)),
        "pool" => new RoundRobinPool(2).Props(PropsOf("persistent")),
        _ => Supervised(PropsOf("persistent")),
    };

    internal sealed class Ledger : ReceivePersistentActor
    {
        public const int Invalid = 5;

        public Ledger(ConcurrentQueue<object> received)
        {
            Command<FloodEvent>(received.Enqueue);
            Command<TopicMessage<int>>(message => Persist(message.Value, _ => received.Enqueue(message)));
            Command<MessageContext<int>>(context => Persist(context.Value, number =>
                Sender.Tell(number == Invalid ? throw new IOException("The number is invalid.") : Done.Instance)));
        }

        public override string PersistenceId => Self.Path.ToStringWithoutAddress();
    }

    private sealed class MessagesLast(Settings settings, Config config)
        : UnboundedStablePriorityMailbox(settings, config)
    {
        protected override int PriorityGenerator(object message) => message is TopicMessage<int> ? 1 : 0;
    }

    private sealed class ReceivingStage(ConcurrentQueue<object> received) : GraphStage<SourceShape<int>>
    {
        public TaskCompletionSource<IActorRef> Reference { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override SourceShape<int> Shape { get; } = new(new Outlet<int>("out"));

        protected override GraphStageLogic CreateLogic(Attributes inheritedAttributes) =>
            new Logic(Shape, Reference, received);

        private sealed class Logic : GraphStageLogic
        {
            private readonly Action _start;

            public Logic(
                SourceShape<int> shape, TaskCompletionSource<IActorRef> reference, ConcurrentQueue<object> received)
                : base(shape)
            {
                _start = () => reference.SetResult(GetStageActor(letter => received.Enqueue(letter.Item2)).Ref);
                SetHandler(shape.Outlet, DoNothing);
            }

            public override void PreStart() => _start();
        }
    }
}
