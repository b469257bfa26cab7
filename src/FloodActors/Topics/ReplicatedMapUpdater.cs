using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using FloodActors.Actors;
using FloodActors.Keys;
using FloodActors.Subscriptions;

namespace FloodActors.Topics;

/// <summary>
/// Keeps a <see cref="FloodMap{T}"/> up to date: loads a snapshot of the topic's keys and then applies each update.
/// <see cref="KeyDictionarySynchronizer"/> discards updates that the snapshot already contains.
/// </summary>
internal sealed class ReplicatedMapUpdater<T>(Flood flood, string topic, TopicMessageDecoder<T> reader)
    : SubscriberDeliverySink, IOpenMap
{
    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _keysGate = new(); // keeps the keys of Values unchanged while they are counted
    private readonly ConcurrentDictionary<string, string> _undecodable = []; // a key leaves with its next change
    private int _raisingThread;

    public event Action<FloodMapChange<T>>? Changed;

    string IOpenMap.Topic => topic;

    public Type ValueType => typeof(T);

    public string CodecName => reader.Codec.Name;

    public IReadOnlyDictionary<string, string> Undecodable => _undecodable;

    /// <summary>The writes made through this map whose callers are waiting for the map to show them.</summary>
    public PendingMapWrites Writes { get; } = new();

    /// <summary>True if the calling thread is inside a <see cref="Changed"/> handler of this map.</summary>
    public bool IsRaisingChanged => _raisingThread == Environment.CurrentManagedThreadId;

    /// <summary>The updates that reads reflect before they are applied; null if reads may lag.</summary>
    public UnappliedMapUpdates? Unapplied { get; init; }

    public int Count => Unapplied is { IsEmpty: false } unapplied ? CountWith(unapplied) : Values.Count;

    public IEnumerable<KeyValuePair<string, T>> Entries =>
        Unapplied is { IsEmpty: false } unapplied ? Merge(unapplied) : Values;

    protected override (string Kind, string Name) Label => ("map", $"FloodMap<{typeof(T).Name}>");

    private ConcurrentDictionary<string, T> Values { get; } = new(StringComparer.Ordinal);

    private KeyDictionarySynchronizer Mirror => field ??= new KeyDictionarySynchronizer(Set, Remove);

    /// <summary>
    /// Fills the map with the topic's current keys and values. Call this once, after subscribing to the topic's
    /// updates.
    /// </summary>
    public async Task LoadAsync()
    {
        await LoadSnapshotAsync().ConfigureAwait(false);
        _loaded.SetResult();
    }

    public bool TryGetValue(string key, [MaybeNullWhen(false)] out T value) =>
        Unapplied is { IsEmpty: false } unapplied && unapplied.TryGet(key, out var update)
            ? TryGetValue(key, update, out value) : Values.TryGetValue(key, out value);

    public string? WhyUndecodable(FloodMessage value) =>
        reader.Decide(value) is { PassesOver: false } decision && !TryRead(value, decision, out _, out var undecodable)
            ? undecodable.Reason : null;

    public override void OnMessage(FloodMessage message, bool isDrop)
    {
        if (message.Key is not { } key) return;
        if (_loaded.Task.IsCompleted) Apply(key, message);
        else Await(() => _loaded.Task.ContinueWith(_ => Apply(key, message), TaskScheduler.Default));
    }

    public override void OnEvent(FloodEvent @event)
    {
        if (@event is ValuesSpared) Await(ReloadIfTombstonesEvictedAsync);
    }

    /// <summary>Returns the value that a key will have after an update, without applying or reporting it.</summary>
    private bool TryGetValue(string key, FloodMessage update, [MaybeNullWhen(false)] out T value)
    {
        value = default;
        return !update.IsRemoval && reader.Decide(update) is { PassesOver: false } decision
            && (TryRead(update, decision, out value, out _) || Values.TryGetValue(key, out value));
    }

    private int CountWith(UnappliedMapUpdates unapplied)
    {
        var updates = unapplied.Snapshot();
        var present = updates.Count(update => TryGetValue(update.Key, update.Value, out _));
        lock (_keysGate) return Values.Count - updates.Keys.Count(Values.ContainsKey) + present;
    }

    private IEnumerable<KeyValuePair<string, T>> Merge(UnappliedMapUpdates unapplied)
    {
        var updates = unapplied.Snapshot();
        foreach (var entry in Values)
            if (!updates.ContainsKey(entry.Key)) yield return entry;
        foreach (var (key, update) in updates)
            if (TryGetValue(key, update, out var value)) yield return new(key, value);
    }

    private async Task ReloadIfTombstonesEvictedAsync()
    {
        await _loaded.Task.ConfigureAwait(false);
        try
        {
            var evictions = await flood.Invoke(node => node.State.Counters.RemovalsForgotten).ConfigureAwait(false);
            if (Mirror.NeedsSnapshot(evictions)) await LoadSnapshotAsync().ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            // The node has ended, so the map no longer changes.
        }
    }

    private async Task LoadSnapshotAsync()
    {
        var snapshot = await flood.Invoke(node => node.State.SnapshotKeys(topic)).ConfigureAwait(false);
        Mirror.Load(snapshot);
        if (!_loaded.Task.IsCompleted) HandledMessages += Values.Count;
        Unapplied?.OnSnapshot(snapshot.Change);
        Writes.OnSnapshot(snapshot.Change);
    }

    private void Apply(string key, FloodMessage message)
    {
        try
        {
            Mirror.Apply(key, message);
        }
        finally
        {
            Unapplied?.OnApplied(key, message.KeyChange);
            Writes.OnApplied(key, message.KeyChange);
        }
    }

    private void Set(string key, FloodMessage message)
    {
        if (PassesOver(reader, message)) Remove(key);
        else if (TryRead(message, Decision, out var value, out var undecodable)) Set(key, value);
        else OnUndecodable(key, undecodable);
    }

    private bool TryRead(
        FloodMessage message, in TypeDecision decision, [MaybeNullWhen(false)] out T value,
        [NotNullWhen(false)] out MessageUndecodable? undecodable)
    {
        if (!reader.TryRead(message, decision, out var read, out undecodable)) return TryConvert(message, out value);
        value = read.Value;
        return true;
    }

    private void OnUndecodable(string key, MessageUndecodable undecodable)
    {
        CountFailure(undecodable.Message);
        // The application cannot tell a removal from a mistyped value, so keep the last good one.
        UndecodableValueLog.Log(flood, undecodable, Values.ContainsKey(key));
        _undecodable[key] = undecodable.Reason;
    }

    private void Set(string key, T value)
    {
        _undecodable.TryRemove(key, out _);
        lock (_keysGate) Values[key] = value;
        RaiseChanged(new FloodMapChange<T>(key, value));
    }

    /// <summary>
    /// Reads text as JSON, or a JSON string as text. The CLI and the dashboard do not know a map's codec, so they send
    /// <c>true</c> as text unless the operator asks for JSON.
    /// </summary>
    private bool TryConvert(FloodMessage message, [NotNullWhen(true)] out T? value)
    {
        var body = message.Body;
        value = default;
        return (message.Codec, reader.Codec.Name) switch
        {
            // The decoder has already tried to read the text as such an object.
            ("text", "json") when reader.Codec is JsonCodec<T> { IsObject: true } => false,
            ("text", "json") => TryDecode(() => body, out value)
                || TryDecode(() => Encoding.UTF8.GetBytes($"\"{JsonEncodedText.Encode(body.Span)}\""), out value),
            ("json", "text") =>
                TryDecode(() => Encoding.UTF8.GetBytes(JsonElement.Parse(body.Span).GetString()!), out value),
            _ => false,
        };
    }

    private bool TryDecode(Func<ReadOnlyMemory<byte>> convert, [NotNullWhen(true)] out T? value)
    {
        try
        {
            return (value = reader.Codec.Decode(convert())) is not null;
        }
        // A codec is application code and may throw any exception. The caller reports the value as undecodable.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            value = default;
            return false;
        }
    }

    private void Remove(string key)
    {
        _undecodable.TryRemove(key, out _);
        lock (_keysGate)
            if (!Values.TryRemove(key, out _)) return;
        RaiseChanged(new FloodMapChange<T>(key));
    }

    private void RaiseChanged(FloodMapChange<T> change)
    {
        if (Changed is not { } changed) return;
        _raisingThread = Environment.CurrentManagedThreadId;
        foreach (var handler in Delegate.EnumerateInvocationList(changed))
        {
            try
            {
                handler(change);
            }
            // Handlers are application code. An exception must not prevent the other handlers from running.
            catch (Exception e)
            {
                OnFailure(e, "the map continues to update");
            }
        }
        _raisingThread = 0;
    }
}
