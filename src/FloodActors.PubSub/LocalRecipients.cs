using System.Collections.Concurrent;
using Akka.Actor;
using FloodActors.Subscriptions;

namespace FloodActors.PubSub;

/// <summary>Delivers broadcasts to the recipients on this node. This class is thread-safe.</summary>
/// <remarks>
/// Akka's mediator has a child actor for each topic, which forwards every message to the topic's local subscribers.
/// Delivering through that actor also reaches subscribers that registered with Akka's mediator directly, as those of
/// <c>ClusterClientReceptionist</c> do. Akka does not expose the actors of <c>Put</c>, so this class lists them.
/// </remarks>
internal sealed class LocalRecipients(IActorRef akkaMediator)
{
    private static readonly Identify Barrier = new(null);

    private readonly ConcurrentDictionary<string, IActorRef> _byPath = new();

    public void Put(IActorRef actor) => _byPath[RegisteredPathOf(actor)] = actor;

    public void Remove(string path) => _byPath.TryRemove(path, out _);

    /// <summary>Removes an actor, unless another actor has been registered under its path since.</summary>
    public void Remove(IActorRef actor) => _byPath.TryRemove(KeyValuePair.Create(RegisteredPathOf(actor), actor));

    /// <summary>Returns the actor that takes a destination's messages, or null if there is none.</summary>
    public IActorRef? Find(TopicOrActorPath to) =>
        to.IsPath ? _byPath.GetValueOrDefault(to.Name)
        : to.Name.Length > 0 && ((IInternalActorRef)akkaMediator).GetChild([Uri.EscapeDataString(to.Name)]) is var topic
            && !topic.IsNobody() ? topic : null;

    /// <summary>
    /// Delivers a message that was published on this node. A topic's message waits for the mailbox of Akka's
    /// mediator, so that it cannot overtake an earlier <c>Subscribe</c> or <c>Unsubscribe</c>.
    /// </summary>
    public void TellOwn(TopicOrActorPath to, object message, IActorRef sender)
    {
        if (to.IsPath) Find(to)?.Tell(message, sender);
        // The reply is handled on the thread of Akka's mediator, before that actor takes its next message. An actor
        // selection would also keep the order, but causes an Akka dead letter if this node has no subscriber.
        else akkaMediator.Tell(Barrier, new InlineActorRef(akkaMediator, _ => Find(to)?.Tell(message, sender)));
    }

    /// <summary>As in Akka, a remotely deployed actor is registered under its path on the deploying node.</summary>
    private static string RegisteredPathOf(IActorRef actor)
    {
        var path = actor.Path.ToStringWithoutAddress();
        var user = path.LastIndexOf("/user/", StringComparison.Ordinal);
        return user > 0 && path.StartsWith("/remote/", StringComparison.Ordinal) ? path[user..] : path;
    }
}
