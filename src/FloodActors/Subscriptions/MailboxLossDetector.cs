using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;

namespace FloodActors.Subscriptions;

/// <summary>Sends items to a subscribed actor, and finds those that become Akka dead letters.</summary>
/// <remarks>
/// A full mailbox reports the loss on the sender's thread. A forwarding actor can lose an item later and on any thread,
/// when a child's mailbox is full or the child stops, so its items are tracked individually.
/// </remarks>
internal sealed class MailboxLossDetector : IDisposable
{
    private static readonly TimeSpan MaxStartWait = TimeSpan.FromSeconds(1);

    /// <summary>The type of the last message that a running actor's mailbox has refused on this thread.</summary>
    [ThreadStatic] private static Type? s_refusedType;

    private readonly ConditionalWeakTable<object, FloodMessage?>? _forwarded;
    private readonly ConcurrentQueue<(object Item, FloodMessage? Source)> _lost = [];
    private readonly IActorRef _actor;
    private readonly Listener _listener;

    public MailboxLossDetector(IActorRef actor, ActorSystem system)
    {
        (_actor, _listener) = (actor, system.WithExtension<Listener, ListenerProvider>());
        if (!SubscriberMailbox.ForwardsToChildren(actor)) return;
        _forwarded = [];
        _listener.Forwarders.TryAdd(this, null);
    }

    /// <summary>Sends an item. The source is the message that it was made from, if any.</summary>
    public void Send(object item, IActorRef? sender, FloodMessage? source = null)
    {
        // A new top-level actor buffers its messages until it has a mailbox, which would then overflow unnoticed.
        if (_actor is RepointableActorRef { IsStarted: false })
            SpinWait.SpinUntil(() => ((RepointableActorRef)_actor).IsStarted, MaxStartWait);
        _forwarded?.AddOrUpdate(item, source);
        s_refusedType = null;
        _actor.Tell(item, sender);
        if (_forwarded is null && s_refusedType == item.GetType()) _lost.Enqueue((item, source));
    }

    /// <summary>Takes the next item that was lost. Any thread may call this method.</summary>
    public bool TryTakeLost(out (object Item, FloodMessage? Source) lost) => _lost.TryDequeue(out lost);

    public void Dispose() => _listener.Forwarders.TryRemove(this, out _);

    private static bool IsWithin(ActorPath path, ActorPath ancestor) =>
        path.Depth > ancestor.Depth ? IsWithin(path.Parent, ancestor) : path == ancestor;

    /// <summary>The one subscriber to an actor system's dead letters.</summary>
    private sealed class Listener : IExtension
    {
        public Listener(ActorSystem system) => system.EventStream.Subscribe(
            new InlineActorRef(system.DeadLetters, letter => OnDeadLetter((DeadLetter)letter, system)),
            typeof(DeadLetter));

        public ConcurrentDictionary<MailboxLossDetector, object?> Forwarders { get; } = [];

        private void OnDeadLetter(DeadLetter letter, ActorSystem system)
        {
            if (SubscriberMailbox.IsRunning(letter.Recipient)) s_refusedType = letter.Message.GetType();
            var isDiscarded = letter.Recipient.Equals(system.DeadLetters);
            foreach (var (detector, _) in Forwarders)
                if ((isDiscarded || IsWithin(letter.Recipient.Path, detector._actor.Path))
                    && detector._forwarded!.Remove(letter.Message, out var source))
                    detector._lost.Enqueue((letter.Message, source));
        }
    }

    private sealed class ListenerProvider : ExtensionIdProvider<Listener>
    {
        public override Listener CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
