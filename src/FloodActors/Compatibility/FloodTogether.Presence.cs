using System.ComponentModel;

namespace FloodActors;

/// <content>The earlier names of the presence calls.</content>
public static partial class FloodTogether
{
    /// <summary>The earlier name of <see cref="EnablePresenceAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static Task TellWhenAskedAsync(this Flood flood) => flood.EnablePresenceAsync();

    /// <summary>Writes an ephemeral key like <see cref="SetEphemeralAsync"/>, but returns a rejection.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<AppendResult> AppendWhileHereAsync<T>(this FloodTopic<T> topic, T value, string key) =>
        WriteEphemeralAsync(topic, key, value);

    /// <inheritdoc cref="AppendWhileHereAsync{T}(FloodTopic{T}, T, string)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static Task<AppendResult> AppendWhileHereAsync<T>(
        this FloodTopic<T> topic, T value, string key, CancellationToken cancellation) =>
        CancellableWait.Run(() => WriteEphemeralAsync(topic, key, value), cancellation);
}
