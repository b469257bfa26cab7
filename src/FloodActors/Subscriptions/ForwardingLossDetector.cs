using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;

namespace FloodActors.Subscriptions;

/// <summary>
/// Finds the items that a forwarding actor could not pass to a child, because its mailbox was full or it had stopped. A
/// backoff supervisor forwards on its own thread, so the sender learns of this only from the event stream.
/// </summary>
internal sealed class ForwardingLossDetector : IDisposable
{
    private readonly ConditionalWeakTable<object, FloodMessage?> _sent = [];
    private readonly ConcurrentQueue<(object Item, FloodMessage? Source)> _lost = [];
    private readonly EventStream _events;
    private readonly IActorRef _listener;

    public ForwardingLossDetector(ActorRefWithCell parent)
    {
        _events = parent.Underlying.System.EventStream;
        _listener = new InlineActorRef(parent, message =>
        {
            if (message is DeadLetter { Recipient: var recipient } letter
                && (recipient.Equals(parent.Provider.DeadLetters) || IsWithin(recipient.Path, parent.Path))
                && _sent.Remove(letter.Message, out var source))
                _lost.Enqueue((letter.Message, source));
        });
        _events.Subscribe(_listener, typeof(DeadLetter));
    }

    /// <summary>Notes an item before it is sent, with the message that it was made from, if any.</summary>
    public void Track(object item, FloodMessage? source) => _sent.AddOrUpdate(item, source);

    /// <summary>Returns the items that were lost since the last call.</summary>
    public IEnumerable<(object Item, FloodMessage? Source)> TakeLost()
    {
        while (_lost.TryDequeue(out var lost)) yield return lost;
    }

    public void Dispose() => _events.Unsubscribe(_listener);

    private static bool IsWithin(ActorPath path, ActorPath ancestor) =>
        path.Depth > ancestor.Depth ? IsWithin(path.Parent, ancestor) : path == ancestor;
}
