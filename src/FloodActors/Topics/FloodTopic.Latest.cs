using System.ComponentModel;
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

    /// <summary>
    /// Returns a live dictionary of the latest value of each key. Waits for the initial sync
    /// (<see cref="Flood.WhenCaughtUpAsync"/>), so the dictionary is complete when it is returned.
    /// </summary>
    /// <param name="onUndecodable">
    /// Called for each undecodable value, whose key is omitted from the map. If null, such values are logged.
    /// </param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The map. Dispose it to stop the updates.</returns>
    /// <exception cref="ObjectDisposedException">
    /// The node has ended, or began to leave before its initial sync was complete.
    /// </exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<FloodMap<T>> LatestMapAsync(
        Action<MessageUndecodable>? onUndecodable = null, CancellationToken cancellation = default) =>
        OpenMapAsync(new ReplicatedMapUpdater<T>(Flood, Name, MapReader, onUndecodable), cancellation);

    /// <summary>Opens a map whose reads reflect every value that this node has accepted.</summary>
    internal Task<FloodMap<T>> OpenUpToDateMapAsync()
    {
        ThrowIfPattern("open a map on");
        return OpenMapAsync(new ReplicatedMapUpdater<T>(Flood, Name, MapReader, null) { Unapplied = new() }, default);
    }

    /// <summary>Returns the latest value of a key on this node, or null if the key has no value.</summary>
    /// <exception cref="UndecodablePayloadException">The value cannot be decoded.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<TopicMessage<T>?> LatestAsync(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        var message = await Flood.Invoke(node => node.State.Keys.LatestOf(Name, key)).ConfigureAwait(false);
        if (message is null || MapReader.Decide(message) is not { PassesOver: false } decision) return null;
        return MapReader.TryRead(message, decision, out var read, out var undecodable)
            ? read : throw new UndecodablePayloadException(undecodable.Reason);
    }

    /// <summary>
    /// Returns the latest value of each key on this node, in order of arrival. Undecodable values are skipped and
    /// logged.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyList<TopicMessage<T>>> LatestAsync() =>
        LatestAsync((MessageUndecodable undecodable) => UndecodableValueLog.Log(Flood, undecodable));

    /// <summary>The latest value of each key on this node, in the order of their arrival.</summary>
    /// <param name="onUndecodable">Called for each value that cannot be read; the others are returned.</param>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<IReadOnlyList<TopicMessage<T>>> LatestAsync(Action<MessageUndecodable> onUndecodable)
    {
        ArgumentNullException.ThrowIfNull(onUndecodable);
        var values = new List<TopicMessage<T>>();
        foreach (var message in await Flood.Invoke(node => node.State.Keys.Latest(Name)).ConfigureAwait(false))
        {
            var decision = MapReader.Decide(message);
            if (decision.PassesOver) continue;
            if (MapReader.TryRead(message, decision, out var read, out var undecodable)) values.Add(read);
            else onUndecodable(undecodable);
        }
        return values;
    }

    /// <summary>Returns the latest decodable value of each key on this node, in order of arrival.</summary>
    internal Task<IReadOnlyList<TopicMessage<T>>> ListLatestAsync() => LatestAsync((MessageUndecodable _) => { });

    /// <summary>Returns the latest value of a key on this node, or null if the key has no value.</summary>
    internal Task<TopicMessage<T>?> FindLatestAsync(string key) => LatestAsync(key);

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
