using FloodActors.Actors;
using FloodActors.Log;
using FloodActors.Subscriptions;
using FloodActors.Topics;

namespace FloodActors;

/// <content>The latest value of each key.</content>
public sealed partial class FloodTopic<T>
{
    private TopicMessageDecoder<T> MapReader =>
        field ??= new(Codec, flood: Flood) { Fallback = Fallback, HasOneType = true };

    /// <summary>Opens a map whose reads reflect every value that this node has accepted.</summary>
    internal Task<FloodMap<T>> OpenUpToDateMapAsync()
    {
        ThrowIfPattern("open a map on");
        return OpenMapAsync(new ReplicatedMapUpdater<T>(Flood, Name, MapReader) { Unapplied = new() }, default);
    }

    /// <summary>Returns the latest value of a key on this node, or null if the key has no value.</summary>
    /// <exception cref="UndecodablePayloadException">The value cannot be decoded.</exception>
    internal async Task<TopicMessage<T>?> FindLatestAsync(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        var message = await Flood.Invoke(node => node.State.Keys.LatestOf(Name, key)).ConfigureAwait(false);
        if (message is null || MapReader.Decide(message) is not { PassesOver: false } decision) return null;
        return MapReader.TryRead(message, decision, out var read, out var undecodable)
            ? read : throw new UndecodablePayloadException(undecodable.Reason);
    }

    /// <summary>Returns the latest decodable value of each key on this node, in order of arrival.</summary>
    internal async Task<IReadOnlyList<TopicMessage<T>>> ListLatestAsync()
    {
        var values = new List<TopicMessage<T>>();
        foreach (var message in await Flood.Invoke(node => node.State.Keys.Latest(Name)).ConfigureAwait(false))
        {
            if (MapReader.Decide(message) is { PassesOver: false } decision
                && MapReader.TryRead(message, decision, out var read, out _)) values.Add(read);
        }
        return values;
    }

    /// <summary>
    /// Expires a value that has a TTL (<see cref="AppendOptions.Lifetime"/>) early, which removes its key on every
    /// node. Unlike <see cref="RemoveAsync"/>, this does not affect a newer value of the key.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The id of the value: <see cref="Appended.Id"/> or <see cref="TopicMessage{T}.Id"/>.</param>
    /// <returns>True if the value was the key's current value on this node and had a TTL.</returns>
    internal Task<bool> ExpireAsync(string key, MessageId value)
    {
        ArgumentNullException.ThrowIfNull(key);
        return Flood.Invoke(node => node.Expire(Name, key, value, node.At));
    }

    /// <summary>
    /// Extends the time to live of a keyed value that this node wrote, by writing it again with a new version. Does
    /// nothing if this node has since seen another value for the key. Ephemeral keys use this method.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">
    /// The <see cref="Appended.Id"/> of a value that this node has written since it started.
    /// </param>
    /// <returns>The value's new id, or null if the key has another value or the write was rejected.</returns>
    internal Task<MessageId?> RenewAsync(string key, MessageId value)
    {
        ArgumentNullException.ThrowIfNull(key);
        return Flood.Invoke(node => node.Renew(Name, key, value, node.At));
    }

    private async Task<FloodMap<T>> OpenMapAsync(ReplicatedMapUpdater<T> sink, CancellationToken cancellation)
    {
        await Flood.WaitForInitialSyncAsync($"the map '{Name}'", cancellation).ConfigureAwait(false);
        var isIncomplete = await Flood.Invoke(node => node.State.Shared.Phase == ShutdownPhase.Leaving
            && !node.State.CatchUp.HadCaughtUpBeforeLeave).ConfigureAwait(false);
        if (isIncomplete)
            throw new ObjectDisposedException(
                nameof(Flood), $"The node began to leave before it had received the map '{Name}' from its peers.");
        var description = new SubscriptionDescription(Name)
        {
            OnKeyChanged = sink.Unapplied is { } unapplied ? unapplied.Add : null,
        };
        var subscription = await Flood.AddListener(sink, description).ConfigureAwait(false);
        try
        {
            await sink.LoadAsync().ConfigureAwait(false);
        }
        catch
        {
            await subscription.DisposeAsync().ConfigureAwait(false);
            throw;
        }
        return new FloodMap<T>(this, sink, subscription);
    }
}
