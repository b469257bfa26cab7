using System.Runtime.InteropServices;

namespace FloodActors.Subscriptions;

/// <content>
/// Keeps the topic subscribers that have nothing to do out of the path of a message. A subscriber is asleep without a
/// backlog, busy while it handles a batch, and otherwise ready. Only ready subscribers are visited for each message.
/// </content>
internal sealed partial class Subscribers
{
    private readonly List<Subscriber> _awake = []; // the busy subscribers, followed by the ready ones
    private readonly SortedSet<Subscriber> _busy = new(Comparer<Subscriber>.Create(
        static (a, b) => (a.NeededWhileBusy, a.BusyOrder).CompareTo((b.NeededWhileBusy, b.BusyOrder))));
    private long _busyOrder;

    /// <summary>The topic subscribers that have a backlog. The first <see cref="BusyCount"/> are busy.</summary>
    public List<Subscriber> Awake => _awake;

    public int BusyCount => _busy.Count;

    private ReadOnlySpan<Subscriber> Ready => CollectionsMarshal.AsSpan(_awake)[_busy.Count..];

    /// <summary>
    /// Stops visiting a ready subscriber whose driver was polled and is busy. The driver knows that there is a backlog,
    /// so it requests the next batch by itself.
    /// </summary>
    public void MarkBusy(Subscriber subscriber)
    {
        (subscriber.NeededWhileBusy, subscriber.BusyOrder) = (NeededByTopicSubscriber(subscriber), _busyOrder++);
        Move(subscriber, _busy.Count);
        _busy.Add(subscriber);
    }

    private void MarkReady(Subscriber subscriber)
    {
        if (subscriber.AwakeIndex < 0 || subscriber.AwakeIndex >= _busy.Count) return;
        _busy.Remove(subscriber);
        Move(subscriber, _busy.Count);
    }

    private bool AnyReady(Predicate<Subscriber> matches) => _awake.FindIndex(_busy.Count, matches) >= 0;

    /// <summary>Exchanges a subscriber with the one at an index of <see cref="Awake"/>.</summary>
    private void Move(Subscriber subscriber, int index)
    {
        var other = _awake[index];
        (_awake[subscriber.AwakeIndex], other.AwakeIndex) = (other, subscriber.AwakeIndex);
        (_awake[index], subscriber.AwakeIndex) = (subscriber, index);
    }

    private long NeededByTopicSubscriber(Subscriber subscriber)
    {
        SkipOtherTopics(subscriber);
        return subscriber.Next > subscriber.Topic!.Last ? long.MaxValue : NeededBy(subscriber);
    }

    /// <summary>
    /// Adds a single-topic subscriber to the list of subscribers with a backlog, because there is something new for it.
    /// </summary>
    /// <param name="subscriber">The subscriber.</param>
    /// <param name="next">
    /// The position from which a sleeping subscriber resumes. Earlier messages belong to other topics.
    /// </param>
    private void Wake(Subscriber subscriber, long next)
    {
        if (subscriber.Topic is null) return;
        subscriber.Version++;
        if (subscriber.AwakeIndex >= 0) return;
        (subscriber.Next, subscriber.AwakeIndex) = (next, _awake.Count);
        subscriber.Topic.Awake++;
        _awake.Add(subscriber);
    }

    private void Sleep(Subscriber subscriber)
    {
        if (subscriber.AwakeIndex < 0) return;
        MarkReady(subscriber);
        Move(subscriber, _awake.Count - 1);
        _awake.RemoveAt(_awake.Count - 1);
        OverflowBytes -= subscriber.OverflowBytes;
        (subscriber.AwakeIndex, subscriber.BacklogBytes, subscriber.OverflowBytes) = (-1, 0, 0);
        subscriber.Overflow = null;
        if (--subscriber.Topic!.Awake == 0) subscriber.Topic.Backlog.Begin(_log.Next);
    }

    /// <summary>True if a topic subscriber has no backlog.</summary>
    private bool IsIdle(Subscriber subscriber)
    {
        SkipOtherTopics(subscriber);
        return subscriber is { Skipped: 0, Gap: 0, Redelivery: null, ReplayEnd: null, OverflowBytes: 0 }
            && subscriber.Next >= _log.Next && subscriber.DirtyKeys is not ({ Count: > 0 } or { Conflated: > 0 });
    }

    /// <summary>Moves a topic's subscriber to the next message of its topic, or to the end.</summary>
    private void SkipOtherTopics(Subscriber subscriber)
    {
        if (subscriber.Topic is not { } topic) return;
        if (subscriber.Next <= topic.Last)
        {
            if (_log.TopicBuffers is not null && IsInData(subscriber, out var before)
                && FindInData(subscriber, before) is not null) return;
            if (subscriber.Next < _log.First) return;
            while (subscriber.Next <= topic.Last && !topic.Has(_log[subscriber.Next]))
                subscriber.Next = topic.Backlog.NextCandidate(subscriber.Next + 1);
        }
        if (subscriber.Next > topic.Last) subscriber.Next = _log.Next;
    }
}
