using System.Collections.Concurrent;
using Akka.Actor;

namespace FloodActors.Store.Tests;

/// <summary>Tests actors as the handlers of durable subscriptions.</summary>
public sealed class DurableActorTests : StoreTestBase
{
    private static readonly TimeSpan Never = TimeSpan.FromDays(1);

    private readonly ConcurrentQueue<string> _handled = new();

    [Fact]
    public async Task Handler_timeout_does_not_count_the_time_a_message_waits_in_the_actors_mailbox()
    {
        await using var node = Start();
        var jobs = node.Flood.Topic<string>("jobs");
        var release = new TaskCompletionSource();
        var (busy, silent) = (Create(node), node.Create(Props.Empty));
        busy.Tell(release.Task);
        var timeout = TimeSpan.FromMilliseconds(300);
        await Subscribe(jobs, "busy", busy, timeout);
        await Subscribe(jobs, "silent", silent, 2 * timeout);
        await jobs.AppendAsync("job");

        // The actor that never replies has the longer timeout. Once that timeout fires, the busy actor's timeout would
        // have fired too if it counted time in the mailbox.
        await Eventually.Holds(() => DeadLetters(node).Any(one => one.Subscriber == "silent"), "the timeout applies");
        var deadLetter = Assert.Single(DeadLetters(node));
        Assert.Contains("did not answer within", deadLetter.Reason);
        release.SetResult();
        await Eventually.Holds(() => _handled.Contains("job"), "the busy actor handles the message");
    }

    [Fact]
    public async Task Exception_of_an_actor_is_the_reason_of_the_dead_letter()
    {
        await using var node = Start();
        var jobs = node.Flood.Topic<string>("jobs");
        await Subscribe(jobs, "billing", Create(node), Never);
        await jobs.AppendAsync("bad");
        await Eventually.Holds(() => DeadLetters(node).Any(), "the message is dead-lettered");
        Assert.Equal("no such customer", Assert.Single(DeadLetters(node)).Reason);
    }

    [Fact]
    public async Task Every_attempt_times_out_if_the_actor_never_finishes_a_message()
    {
        await using var node = Start();
        var jobs = node.Flood.Topic<string>("jobs");
        var release = new TaskCompletionSource();
        await jobs.SubscribeAsync(
            node.Create(Props.Create(() => new NeverFinishingHandlerActor(release.Task))),
            new SubscriptionOptions
            {
                DurableName = "billing", MaxAttempts = 2, HandlerTimeout = TimeSpan.FromMilliseconds(100),
            });
        await jobs.AppendAsync("job");
        await Eventually.Holds(() => DeadLetters(node).Any(), "the message is dead-lettered");
        Assert.Contains("did not answer within", Assert.Single(DeadLetters(node)).Reason);
        release.SetResult();
    }

    [Fact]
    public async Task Actor_can_dead_letter_a_message_immediately_even_when_attempts_are_unlimited()
    {
        await using var node = Start();
        var jobs = node.Flood.Topic<string>("jobs");
        await jobs.SubscribeAsync(
            Create(node),
            new SubscriptionOptions { DurableName = "billing", MaxAttempts = null, HandlerTimeout = Never });
        await jobs.AppendAsync("invalid");
        await Eventually.Holds(() => DeadLetters(node).Any(), "the message is dead-lettered");
        Assert.Equal("never valid", Assert.Single(DeadLetters(node)).Reason);
    }

    [Fact]
    public async Task Actor_exception_on_an_unrelated_message_does_not_count_as_a_failed_delivery_attempt()
    {
        await using var node = Start();
        var jobs = node.Flood.Topic<string>("jobs");
        var (actor, release) = (Create(node), new TaskCompletionSource());
        await Subscribe(jobs, "billing", actor, Never);
        actor.Tell(release.Task);
        await jobs.AppendAsync("job");
        var cell = ((ActorRefWithCell)actor).Underlying;
        await Eventually.Holds(() => cell.NumberOfMessages == 3, "the message waits in the mailbox");
        release.SetException(new IOException("unrelated"));
        await jobs.AppendAsync("next");
        await Eventually.Holds(() => _handled.Contains("next"), "both messages are handled");
        Assert.Equal(["job", "next"], _handled);
        Assert.Empty(DeadLetters(node));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task New_actor_takes_over_the_durable_subscription_of_an_actor_that_is_stopping(bool usesPoisonPill)
    {
        await using var node = Start();
        var jobs = node.Flood.Topic<string>("jobs");
        Task Hold(IActorRef actor) => jobs.SubscribeAsync(actor, new SubscriptionOptions { DurableName = "billing" });
        var old = Create(node);
        await Hold(old);
        await Assert.ThrowsAsync<InvalidOperationException>(() => Hold(Create(node)));

        using var gate = new ActorThreadBlocker();
        old.Tell(gate);
        await gate.Entered.Task.WaitAsync(Eventually.DefaultTimeout);
        if (usesPoisonPill) old.Tell(PoisonPill.Instance);
        else ((IInternalActorRef)old).Stop();
        var successor = Hold(Create(node));
        await node.Flood.StatsAsync(); // the node has now seen the request
        gate.Open.Set();
        await successor.WaitAsync(Eventually.DefaultTimeout);
        await jobs.AppendAsync("job");
        await Eventually.Holds(() => _handled.Contains("job"), "the successor receives messages");
    }

    private static IEnumerable<MessageSetAside> DeadLetters(RestartableNode node) =>
        node.Events.OfType<MessageSetAside>();

    private static Task Subscribe(FloodTopic<string> topic, string name, IActorRef actor, TimeSpan timeout) =>
        topic.SubscribeAsync(
            actor, new SubscriptionOptions { DurableName = name, MaxAttempts = 1, HandlerTimeout = timeout });

    private RestartableNode Start()
    {
        var node = new RestartableNode("a", Folder);
        node.Start();
        return node;
    }

    private IActorRef Create(RestartableNode node) => node.Create(Props.Create(() => new JobHandlerActor(_handled)));

    /// <summary>Blocks an actor's thread, so that the actor cannot stop.</summary>
    private sealed class ActorThreadBlocker : IDisposable
    {
        public TaskCompletionSource Entered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ManualResetEventSlim Open { get; } = new();

        public void Dispose() => Open.Set();
    }

    private sealed class NeverFinishingHandlerActor : ReceiveActor
    {
        public NeverFinishingHandlerActor(Task release) => ReceiveAsync<MessageContext<string>>(_ => release);
    }

    private sealed class JobHandlerActor : ReceiveActor
    {
        public JobHandlerActor(ConcurrentQueue<string> handled)
        {
            ReceiveAsync<Task>(task => task);
            Receive<ActorThreadBlocker>(gate =>
            {
                gate.Entered.SetResult();
                gate.Open.Wait();
            });
            Receive<MessageContext<string>>(context => Handle(context.Value));

            void Handle(string job)
            {
                if (job == "bad") throw new IOException("no such customer");
                if (job == "invalid") throw new DeadLetterException("never valid");
                handled.Enqueue(job);
                Sender.Tell(new Status.Success(job));
            }
        }
    }
}
