using System.Collections.Concurrent;
using System.Text;

namespace FloodActors.TestKit;

/// <content>Checks that all running nodes have the same messages.</content>
public sealed partial class FloodNetwork
{
    /// <summary>Where each node's log ended when the node with the index <c>Stopped</c> stopped.</summary>
    private readonly ConcurrentBag<(int Stopped, FloodTestNode Node, long End)> _logEnds = [];

    /// <summary>
    /// Waits until every running node has every message exactly once, including all messages appended before the call.
    /// For keyed values, only the latest value of each key is required. The library's own records, such as those of
    /// consumer groups, are ignored. Of the messages from before it stopped, a restarted node needs only the last
    /// <c>capacity</c>, unless all nodes have stores.
    /// </summary>
    /// <param name="within">The timeout; 20 s by default.</param>
    /// <exception cref="FloodNotConvergedException">
    /// The nodes do not have the same messages. The exception names the nodes and the messages.
    /// </exception>
    public Task AwaitConvergenceAsync(TimeSpan? within = null) => AwaitMessagesAsync(0, within);

    /// <summary>
    /// Waits until all running nodes have the same messages, without duplicates, and each node has at least
    /// <paramref name="count"/> of them. For a restarted node, only those that it has received or loaded since count.
    /// </summary>
    /// <inheritdoc cref="AwaitConvergenceAsync"/>
    public Task AwaitMessagesAsync(int count, TimeSpan? within = null) => EventuallyAsync(
        async () =>
            await IsAllDeliveredAsync().ConfigureAwait(false) && Running.All(node => node.Messages.Count >= count)
                && Differences() is null,
        () => Differences() ?? (Running.FirstOrDefault(node => node.Messages.Count < count) is { } lacking
            ? $"{lacking.Name} has {lacking.Messages.Count} of {count} messages"
            : "a node has not delivered all its messages yet, or appends are still pending"),
        within);

    /// <summary>Checks that every running node has the same messages now, each exactly once.</summary>
    /// <inheritdoc cref="AwaitConvergenceAsync"/>
    internal void AssertConverged()
    {
        // An append completes before the callback that records its message runs, so wait for the recording first.
        EventuallyAsync(
            IsAllDeliveredAsync, () => "a node has not delivered all its messages yet, or appends are still pending")
            .GetAwaiter().GetResult();
        if (Differences() is { } differences) throw new FloodNotConvergedException(differences);
    }

    private async Task<bool> IsAllDeliveredAsync()
    {
        foreach (var node in Running.ToList())
            if (!await node.HasRecordedAllAsync().ConfigureAwait(false)) return false;
        return true;
    }

    /// <summary>Describes the missing and duplicate messages of each node. Returns null if there are none.</summary>
    private string? Differences()
    {
        var held = Running.Select(node => (Node: node, node.Messages)).ToList();
        var all = new Dictionary<MessageId, FloodMessage>();
        foreach (var (_, messages) in held)
            foreach (var message in messages) all.TryAdd(message.Id, message);
        var replaced = Replaced(all.Values);
        var text = new StringBuilder();
        foreach (var (node, messages) in held)
        {
            var counts = messages.GroupBy(message => message.Id)
                .ToDictionary(group => group.Key, group => group.Count());
            var optional = BeyondCatchUp(node).Concat(replaced).ToHashSet();
            Describe(
                text, node, "is missing",
                [.. all.Values.Where(m => !counts.ContainsKey(m.Id) && !optional.Contains(m.Id))], all.Count);
            Describe(
                text, node, "has duplicates of",
                [.. all.Values.Where(message => counts.GetValueOrDefault(message.Id) > 1)], all.Count);
        }
        return text.Length == 0 ? null : text.ToString();
    }

    private async Task RecordLogEndsAsync(int stopped)
    {
        foreach (var node in _nodes.ToList())
        {
            try
            {
                var end = await node.Flood.Invoke(state => state.State.Log.Next).ConfigureAwait(false);
                _logEnds.Add((stopped, node, end));
            }
            catch (ObjectDisposedException)
            {
                _logEnds.Add((stopped, node, long.MaxValue)); // The node has ended, so its log no longer grows.
            }
        }
    }

    /// <summary>
    /// Returns the messages that catch-up need not send to a restarted node: those that existed before the node
    /// stopped, and are beyond <c>capacity</c>. Nodes with stores exchange their whole history.
    /// </summary>
    private IEnumerable<MessageId> BeyondCatchUp(FloodTestNode node)
    {
        if (_nodes.All(other => other.Flood.Settings is { StorePath.Length: > 0, Topics.Count: 0 })) return [];
        return _logEnds.Where(log => log.Stopped == node.Index)
            .SelectMany(log => log.Node.Evicted.Where(message => message.Position < log.End))
            .Where(message => message.Key is null).Select(message => message.Id);
    }

    /// <summary>Returns the ids of keyed values that a later value has superseded.</summary>
    private static HashSet<MessageId> Replaced(IEnumerable<FloodMessage> messages) =>
    [
        .. messages.Where(message => message.Key is not null).GroupBy(message => (message.Topic, message.Key))
            .SelectMany(key => key.OrderByDescending(m => (VersionOf(m), m.Author.Incarnation)).Skip(1))
            .Select(message => message.Id),
    ];

    private static long VersionOf(FloodMessage message) => MessageHeader.VersionOf(message.Header!, out _);

    private static void Describe(
        StringBuilder text, FloodTestNode node, string what, List<FloodMessage> messages, int all)
    {
        if (messages.Count == 0) return;
        text.Append(text.Length > 0 ? "; " : "")
            .Append($"{node.Name} {what} {messages.Count} of {all} {(all == 1 ? "message" : "messages")}: ");
        text.AppendJoin(", ", messages.Take(5).Select(Title));
        if (messages.Count > 5) text.Append(", ...");
    }

    private static string Title(FloodMessage message)
    {
        if (message.Kind is not (PayloadKind.Text or PayloadKind.Json)) return message.ToString();
        var title = message.AsText();
        return title.Length > 40 ? $"'{title[..40]}...'" : $"'{title}'";
    }
}
