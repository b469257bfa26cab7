using System.ComponentModel;

namespace FloodActors;

/// <content>Keyed values with a time to live (TTL).</content>
public sealed partial class FloodTopic<T>
{
    /// <summary>
    /// Expires a value that has a TTL (<see cref="AppendOptions.Lifetime"/>) early, which removes its key on every
    /// node. Unlike <see cref="RemoveAsync"/>, this does not affect a newer value of the key.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The id of the value: <see cref="Appended.Id"/> or <see cref="TopicMessage{T}.Id"/>.</param>
    /// <returns>True if the value was the key's current value on this node and had a TTL.</returns>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<bool> ExpireAsync(string key, MessageId value)
    {
        ArgumentNullException.ThrowIfNull(key);
        return Flood.Invoke(node => node.Expire(Name, key, value, node.At));
    }
}
