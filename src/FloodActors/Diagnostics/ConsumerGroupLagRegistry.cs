using System.Collections.Concurrent;

namespace FloodActors.Diagnostics;

/// <summary>The lag of the consumer groups that have a member on this node.</summary>
internal sealed class ConsumerGroupLagRegistry
{
    private readonly ConcurrentDictionary<(string Name, string? Topic), Func<long>> _members = new();

    /// <summary>
    /// For each group that has postponed messages, with or without a member on this node, the Unix time in
    /// milliseconds at which its first unfinished message is due.
    /// </summary>
    public IReadOnlyDictionary<(string? Topic, string Group), long>? DueTimes { get; set; }

    /// <summary>Returns the entry of <see cref="DueTimes"/> for a group's offset, or null.</summary>
    public DateTimeOffset? DueAt(NamedSubscriber offset) =>
        DueTimes?.TryGetValue((offset.Topic, ConsumerGroupKeyFormat.GroupOfOffset(offset.Name)), out var unixMs) == true
            ? DateTimeOffset.FromUnixTimeMilliseconds(
                Math.Clamp(unixMs, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()))
            : null;

    /// <summary>
    /// Registers the function that returns a consumer group's lag. Disposing the result removes the function and also
    /// disposes <c>companion</c>.
    /// </summary>
    public IAsyncDisposable Register(string topic, string group, Func<long> lag, IAsyncDisposable companion)
    {
        _members[(group, topic)] = lag;
        return new LagSourceRegistration(() => _members.TryRemove(new((group, topic), lag)), companion);
    }

    /// <summary>
    /// Replaces the lag in a subscription's status with the exact lag, if the subscription belongs to a consumer group
    /// with a member on this node. The node's actor must not call this method, because it takes the group member's
    /// lock.
    /// </summary>
    public NamedSubscriber Correct(NamedSubscriber offset) =>
        ConsumerGroupOffsets.WithLag(offset, group => _members.GetValueOrDefault(group)?.Invoke());

    private sealed class LagSourceRegistration(Action remove, IAsyncDisposable companion) : IAsyncDisposable
    {
        public ValueTask DisposeAsync()
        {
            remove();
            return companion.DisposeAsync();
        }
    }
}
