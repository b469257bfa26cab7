using FloodActors.Storage;

namespace FloodActors;

/// <content>Reads the log.</content>
public sealed partial class Flood
{
    /// <summary>
    /// Reads this node's log, oldest first, up to the message that was newest when the read started. With a store
    /// (<c>flood.store.path</c>), the log includes all retained messages. Without a store, it includes only the recent
    /// messages in memory (<c>flood.capacity</c>).
    /// </summary>
    /// <remarks>
    /// Messages are read in pages, so a long log needs little memory and the reader may be slow. Messages deleted
    /// during the read are skipped. Keyed values are not part of the log; see <see cref="FloodData.Latest"/>.
    /// </remarks>
    /// <param name="range">The messages to read; null for all.</param>
    /// <param name="cancellation">Cancels the read.</param>
    /// <exception cref="FloodStoreException">The store cannot be read.</exception>
    /// <exception cref="ObjectDisposedException">
    /// The node has ended. Use <see cref="FloodLogFile"/> to read its store file.
    /// </exception>
    public IAsyncEnumerable<FloodMessage> ReadAsync(
        FloodRange? range = null, CancellationToken cancellation = default) =>
        CreateLogReader().ReadAsync(range ?? new FloodRange(), cancellation);

    internal RunningNodeLogReader CreateLogReader(bool includesCatchUpWindow = false) =>
        new(this, _shared.Store, includesCatchUpWindow);
}
