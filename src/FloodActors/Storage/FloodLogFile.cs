using System.Runtime.CompilerServices;
using FloodActors.Actors;
using FloodActors.Storage;

namespace FloodActors;

/// <summary>
/// Read-only access to a node's store file (<c>flood.store.path</c>). The node may be running and writing to the file;
/// this class neither modifies nor locks it. Requires the FloodActors.Store package.
/// </summary>
/// <example><code>
/// using var file = FloodLogFile.Open("data/flood.db");
/// await foreach (var message in file.ReadAsync(new() { Last = 10 })) Console.WriteLine(message);
/// </code></example>
public sealed class FloodLogFile : IDisposable
{
    private readonly IMessageStore _store;
    private readonly StoreFileLogReader _log;

    private FloodLogFile(string path, IMessageStore store) =>
        (Path, _store, _log) = (path, store, new StoreFileLogReader(store));

    /// <summary>The full path of the store file.</summary>
    public string Path { get; }

    /// <summary>Opens a store file.</summary>
    /// <param name="path">The store file.</param>
    /// <param name="settings">
    /// The settings for decoding payloads, such as <see cref="FloodSettings.HyperionTypes"/>; null for the defaults.
    /// </param>
    /// <exception cref="FloodStoreException">The file is missing, unreadable or not a FloodActors store.</exception>
    public static FloodLogFile Open(string path, FloodSettings? settings = null)
    {
        var (fullPath, store) = StoreOpener.OpenFile(path, settings);
        return new FloodLogFile(fullPath, store);
    }

    /// <summary>Returns a summary of the store's current contents.</summary>
    /// <exception cref="FloodStoreException">The file cannot be read.</exception>
    internal FloodLogState Look()
    {
        var stored = StoreCallRunner.TranslateErrors(_store.Load);
        return new FloodLogState(stored.State.Oldest, stored.Next, stored.State.Bytes)
        {
            Oldest = stored.State.OldestTicks == 0
                ? null : new DateTimeOffset(stored.State.OldestTicks, TimeSpan.Zero),
            Node = stored.Node.Length > 0 ? stored.Node : null,
        };
    }

    /// <summary>Makes an online backup of the store. The node may keep writing during the backup.</summary>
    /// <param name="path">The backup file. It appears only when the backup is complete.</param>
    /// <exception cref="FloodStoreException">The backup file already exists or cannot be written.</exception>
    public Task BackupAsync(string path) => StoreCallRunner.CopyAsync(_store, path);

    /// <inheritdoc cref="BackupAsync(string)"/>
    /// <param name="path">The backup file. It appears only when the backup is complete.</param>
    /// <param name="cancellation">Cancels the wait. A backup that has started may still complete.</param>
    public Task BackupAsync(string path, CancellationToken cancellation) =>
        CancellableWait.Run(() => BackupAsync(path), cancellation);

    /// <summary>Checks the store's integrity by reading the whole file.</summary>
    /// <returns>A short description of each defect; empty if the store is intact.</returns>
    /// <exception cref="FloodStoreException">The file cannot be read at all.</exception>
    public Task<IReadOnlyList<string>> CheckAsync() => Task.Run(() => StoreCallRunner.TranslateErrors(_store.Check));

    /// <inheritdoc cref="CheckAsync()"/>
    /// <param name="cancellation">Cancels the wait.</param>
    public Task<IReadOnlyList<string>> CheckAsync(CancellationToken cancellation) =>
        CancellableWait.Run(CheckAsync, cancellation);

    /// <summary>
    /// Reads the stored messages, oldest first, up to the message that was newest when the read started.
    /// </summary>
    /// <param name="range">The messages to read; null for all.</param>
    /// <param name="cancellation">Cancels the read.</param>
    /// <exception cref="FloodStoreException">The file cannot be read.</exception>
    public IAsyncEnumerable<FloodMessage> ReadAsync(
        FloodRange? range = null, CancellationToken cancellation = default) =>
        _log.ReadAsync(range ?? new FloodRange(), cancellation);

    /// <summary>Reads and decodes the messages of a topic.</summary>
    /// <inheritdoc cref="ReadAsync(FloodRange?, CancellationToken)"/>
    /// <param name="topic">The topic's name.</param>
    /// <param name="codec">The topic's codec, for example <c>FloodCodec.Json(Json.Default.Price)</c>.</param>
    /// <param name="range">The messages to read; null for all. The range's topic is ignored.</param>
    /// <param name="onUndecodable">Called for each undecodable message. If null, the first such message throws.</param>
    /// <param name="cancellation">Cancels the read.</param>
    /// <exception cref="UndecodablePayloadException">A value cannot be decoded.</exception>
    public async IAsyncEnumerable<TopicMessage<T>> ReadAsync<T>(
        string topic, IFloodCodec<T> codec, FloodRange? range = null, Action<MessageUndecodable>? onUndecodable = null,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(topic);
        ArgumentNullException.ThrowIfNull(codec);
        onUndecodable ??= undecodable =>
            throw new UndecodablePayloadException($"{undecodable.Message}: {undecodable.Reason}");
        var reader = new TopicMessageDecoder<T>(codec);
        range = (range ?? new FloodRange()) with { Topic = topic };
        await foreach (var message in ReadAsync(range, cancellation).ConfigureAwait(false))
        {
            var decision = reader.Decide(message);
            if (decision.PassesOver) continue;
            if (reader.TryRead(message, decision, out var read, out var undecodable)) yield return read;
            else onUndecodable(undecodable);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _store.Dispose();

    private sealed class StoreFileLogReader(IMessageStore store) : LogReader
    {
        public override async ValueTask<(long First, long Next)> GetBoundsAsync(CancellationToken cancellation)
        {
            var stored = await Task.Run(() => StoreCallRunner.TranslateErrors(store.Load), cancellation)
                .ConfigureAwait(false);
            return (stored.State.Oldest, stored.Next);
        }

        protected override async ValueTask<LogRangePage> ReadAsync(
            LogRangeQuery query, CancellationToken cancellation) =>
            await StoreCallRunner.ReadAsync(store, query).ConfigureAwait(false);
    }
}

/// <summary>A summary of a store file's contents.</summary>
/// <param name="First">The <see cref="FloodMessage.Position"/> of the oldest message.</param>
/// <param name="Next">The position of the next message to be appended.</param>
/// <param name="Bytes">The file size in bytes.</param>
internal sealed record FloodLogState(long First, long Next, long Bytes)
{
    /// <inheritdoc cref="StoreStats.Oldest"/>
    public DateTimeOffset? Oldest { get; init; }

    /// <summary>The name of the node that owns the store; null if that node has no explicit name.</summary>
    public string? Node { get; init; }
}
