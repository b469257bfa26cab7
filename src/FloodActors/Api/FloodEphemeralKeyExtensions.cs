namespace FloodActors;

/// <summary>Ephemeral keys.</summary>
public static class FloodEphemeralKeyExtensions
{
    /// <summary>
    /// Writes an ephemeral key: a value that exists only while this node is reachable. When the node leaves, dies or is
    /// partitioned, the other nodes remove the key as soon as they notice (within <c>peer-timeout</c>). The value is
    /// restored when the node is reachable again, unless the key has been removed or overwritten.
    /// </summary>
    /// <remarks>
    /// <para>Only nodes with presence remove ephemeral keys; see
    /// <see cref="FloodPresenceExtensions.EnablePresenceAsync"/>. While there is no such node, the value
    /// remains.</para>
    /// <para>When a minority of the nodes becomes unreachable, this node writes its ephemeral values again, so that the
    /// minority's removals have no effect when it reconnects. Subscribers then receive the same value again.</para>
    /// </remarks>
    /// <param name="topic">The topic.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="cancellation">Ends the wait. The value may still be written.</param>
    /// <exception cref="FloodRejectedException">The node has rejected the value.</exception>
    /// <example><code>
    /// await users.SetEphemeralAsync("ann", new User("Ann"));   // online until this instance stops
    /// </code></example>
    public static async Task SetEphemeralAsync<T>(
        this FloodTopic<T> topic, string key, T value, CancellationToken cancellation = default) =>
        await CancellableWait.Run(() => WriteEphemeralAsync(topic, key, value), cancellation).OrThrow()
            .ConfigureAwait(false);

    private static async Task<AppendResult> WriteEphemeralAsync<T>(FloodTopic<T> topic, string key, T value)
    {
        ArgumentNullException.ThrowIfNull(topic);
        ArgumentNullException.ThrowIfNull(key);
        var presence = await topic.Flood.Services.PresenceAsync().ConfigureAwait(false);
        return await presence.EphemeralKeys.AppendAsync(topic, value, key).ConfigureAwait(false);
    }
}
