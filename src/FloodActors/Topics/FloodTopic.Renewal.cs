using System.ComponentModel;

namespace FloodActors;

/// <content>Renewal of keyed values.</content>
public sealed partial class FloodTopic<T>
{
    /// <summary>
    /// Extends the time to live of a keyed value that this node wrote, by writing it again with a new version. Does
    /// nothing if this node has since seen another value for the key. FloodActors.Together uses this method for
    /// ephemeral keys.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">
    /// The <see cref="Appended.Id"/> of a value that this node has written since it started.
    /// </param>
    /// <returns>The value's new id, or null if the key has another value or the write was rejected.</returns>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<MessageId?> RenewAsync(string key, MessageId value)
    {
        ArgumentNullException.ThrowIfNull(key);
        return Flood.Invoke(node => node.Renew(Name, key, value, node.At));
    }
}
