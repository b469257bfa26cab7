using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;

namespace FloodActors.Subscriptions;

/// <summary>
/// Finds the items of a batch that did not fit in the bounded mailbox of a forwarding actor or of its descendants. A
/// backoff supervisor forwards on its own thread, so the sender learns of an overflow only from the event stream.
/// </summary>
internal sealed class ChildOverflowDetector : IDisposable
{
    private readonly ConcurrentDictionary<object, FloodMessage?> _sent = new(ReferenceEqualityComparer.Instance);
    private readonly ConcurrentQueue<(object Item, FloodMessage? Source)> _refused = [];
    private readonly EventStream _events;
    private readonly IActorRef _listener;

    public ChildOverflowDetector(ActorRefWithCell parent)
    {
        _events = parent.Underlying.System.EventStream;
        _listener = new InlineActorRef(parent, message =>
        {
            if (message is DeadLetter letter && IsWithin(letter.Recipient.Path, parent.Path)
                && SubscriberMailbox.IsRunning(letter.Recipient) && _sent.TryRemove(letter.Message, out var source))
                _refused.Enqueue((letter.Message, source));
        });
        _events.Subscribe(_listener, typeof(DeadLetter));
    }

    /// <summary>Notes an item before it is sent, with the message that it was made from, if any.</summary>
    public void Track(object item, FloodMessage? source) => _sent[item] = source;

    /// <summary>Returns the refused items, and forgets the batch. Call this once the batch is forwarded.</summary>
    public IEnumerable<(object Item, FloodMessage? Source)> EndBatch()
    {
        _sent.Clear();
        while (_refused.TryDequeue(out var refused)) yield return refused;
    }

    public void Dispose() => _events.Unsubscribe(_listener);

    private static bool IsWithin(ActorPath path, ActorPath ancestor) =>
        path.Depth > ancestor.Depth ? IsWithin(path.Parent, ancestor) : path == ancestor;
}
