using System.Collections.Concurrent;
using Akka.Actor;
using FloodActors.Nodes;

namespace FloodActors.TestKit;

/// <summary>A node of a <see cref="FloodNetwork"/> that records all events of its flood.</summary>
public sealed class FloodTestNode
{
    private readonly ConcurrentQueue<FloodEvent> _events = new();
    private IReadOnlyList<FloodMessage> _recovered = [];

    internal FloodTestNode(int index, ActorSystem system, Func<FloodCallbacks, Flood> start)
    {
        Index = index;
        System = system;
        Flood = start(new FloodCallbacks { OnEvent = _events.Enqueue, BelongsToLibrary = true });
    }

    /// <summary>The node's index in the topology.</summary>
    public int Index { get; }

    /// <summary>The node name.</summary>
    public string Name => Flood.Settings.NodeName;

    /// <summary>The flood.</summary>
    public Flood Flood { get; }

    /// <summary>The actor system that hosts the node.</summary>
    public ActorSystem System { get; }

    /// <summary>True if the node has been stopped or killed.</summary>
    internal bool IsStopped { get; set; }

    /// <summary>All events since the node started, in order.</summary>
    public IReadOnlyList<FloodEvent> Events => [.. _events];

    /// <summary>Messages from peers since the node started, in the order of delivery.</summary>
    public IReadOnlyList<FloodMessage> Received => [.. _events.OfType<MessageReceived>().Select(e => e.Message)];

    /// <summary>
    /// All messages that the node received or appended, in order. After a restart, the list begins with the messages
    /// that the node recovered from its store.
    /// </summary>
    public IReadOnlyList<FloodMessage> Messages =>
        [.. _recovered, .. _events.Select(MessageOf).OfType<FloodMessage>()];

    /// <summary>The <see cref="Messages"/> that are beyond the node's <c>capacity</c>.</summary>
    internal IEnumerable<FloodMessage> Evicted => _recovered.Where(message => message.Key is null)
        .SkipLast(Flood.Settings.Capacity).Concat(_events.OfType<MessageDropped>().Select(drop => drop.Message));

    /// <summary>
    /// Records the messages that the node loaded from its store, because loading raises no events. Call this before the
    /// node is connected to any peer.
    /// </summary>
    internal async Task RecordRecoveredAsync()
    {
        var stored = await Flood.ReadAsync().ToListAsync().ConfigureAwait(false);
        stored.AddRange(await Flood.Invoke(KeyedValues).ConfigureAwait(false));
        _recovered = [.. stored.Where(IsVisible).DistinctBy(message => message.Id)];
    }

    /// <summary>
    /// True if the node has no pending appends and <see cref="Messages"/> includes everything that the node holds. The
    /// node's counters cannot tell, because they include the library's own records, which raise no events.
    /// </summary>
    internal async Task<bool> HasRecordedAllAsync()
    {
        if ((await Flood.StatsAsync().ConfigureAwait(false)).AppendsWaiting > 0) return false;
        var expected = await Flood.Invoke(node => KeyedValues(node).Concat(NewestMessage(node)).ToList())
            .ConfigureAwait(false);
        var recorded = Messages.Select(message => message.Id).ToHashSet();
        return expected.All(message => recorded.Contains(message.Id));
    }

    private static List<FloodMessage> KeyedValues(Node node) =>
        [.. node.State.Keys.Select(entry => entry.Message).Where(IsVisible)];

    /// <summary>
    /// Returns the newest application message in the node's log, if any. The log is delivered in order, so once this
    /// message has been recorded, all earlier messages have been recorded too.
    /// </summary>
    private static FloodMessage[] NewestMessage(Node node)
    {
        var log = node.State.Log;
        for (var position = log.Next - 1; position >= log.First; position--)
            if (IsVisible(log[position])) return [log[position]];
        return [];
    }

    private static bool IsVisible(FloodMessage message) => !ReservedTopics.Has(message.Header);

    private static FloodMessage? MessageOf(FloodEvent @event) => @event switch
    {
        MessageReceived received => received.Message,
        MessageAppended appended => appended.Message,
        MessageUndecodable undecodable => undecodable.Message,
        _ => null,
    };
}
