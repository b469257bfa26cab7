using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using FloodActors.Storage;

namespace FloodActors;

/// <summary>
/// Gives the CLI access to the dead-letter queues in a node's store file (<c>flood.store.path</c>). A running
/// node picks up retry and discard requests within a few seconds. In the node's own process, use
/// <see cref="NodeStore.DeadLetters"/>.
/// </summary>
internal sealed class FloodSetAsideFile : IDisposable
{
    private readonly IMessageStore _store;

    private FloodSetAsideFile(string path, IMessageStore store) => (Path, _store) = (path, store);

    /// <summary>The full path of the store file.</summary>
    public string Path { get; }

    /// <summary>Opens a store file without modifying it.</summary>
    /// <param name="path">The store file.</param>
    /// <param name="settings">The settings for decoding payloads; null for the defaults.</param>
    /// <exception cref="FloodStoreException">The file is missing, unreadable or not a FloodActors store.</exception>
    public static FloodSetAsideFile Open(string path, FloodSettings? settings = null)
    {
        var (fullPath, store) = StoreOpener.OpenFile(path, settings);
        return new FloodSetAsideFile(fullPath, store);
    }

    /// <summary>Lists the subscriptions that have dead-lettered messages, with the message counts.</summary>
    public async Task<IReadOnlyList<(string Name, string? Topic, int Count)>> SubscribersAsync()
    {
        var all = new LogRangeQuery(-1, long.MaxValue) { DeadLetters = new DeadLetterQuery(null, null) };
        var page = await StoreCallRunner.ReadAsync(_store, all).ConfigureAwait(false);
        return
        [
            .. page.DeadLetters!.Metadata!
                .Where(note => !note.Name.StartsWith(ConsumerGroupKeyFormat.DiscardedPrefix, StringComparison.Ordinal))
                .CountBy(note => (note.Name, note.Topic))
                .Select(of => (of.Key.Name, of.Key.Topic, of.Value)).Order(),
        ];
    }

    /// <inheritdoc/>
    public void Dispose() => _store.Dispose();

    /// <summary>Returns true if a subscription to all topics has this name, even without dead letters.</summary>
    internal bool HasAllTopicsSubscription(string name) => CallStore<bool>("HasAllTopicsSubscription", name);

    internal DeadLetterQueue QueueOf(string name, string? topic, Action<string> onDamaged) =>
        new FileDeadLetters(this, Flood.CheckName(name), topic, onDamaged);

    private long Execute(DeadLetterCommand command) => CallStore<long>("Execute", command);

    [UnconditionalSuppressMessage(
        "Trimming", "IL2026", Justification = "The name of the type is a constant, so it is kept with its package.")]
    private T CallStore<T>(string method, object argument)
    {
        try
        {
            return (T)Type.GetType("FloodActors.Store.DeadLetterFile, FloodActors.Store", throwOnError: true)!
                .GetMethod(method)!.Invoke(null, [_store.Name, argument])!;
        }
        catch (TargetInvocationException e) when (e.InnerException is StoreIOException inner)
        {
            throw new FloodStoreException(inner.Message, inner);
        }
    }

    private sealed class FileDeadLetters(FloodSetAsideFile file, string name, string? topic, Action<string> onDamaged)
        : DeadLetterQueue
    {
        protected override DeadLetterRows Rows => new(file._store, new DeadLetterQuery(name, topic), onDamaged);

        public override Task<IReadOnlyList<DeadLetterSummary>> SummarizeAsync(
            MessageId? message, DeadLetterDetail detail) =>
            Rows.SummarizeAsync(message, detail);

        protected override Task ApplyAsync(IReadOnlySet<MessageId>? ids, DeadLetterCause change) =>
            Task.FromResult(file.Execute(new DeadLetterCommand(name, topic, change, ids)));
    }
}
