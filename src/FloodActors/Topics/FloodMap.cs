using System.Collections;
using System.Diagnostics.CodeAnalysis;
using FloodActors.Topics;

namespace FloodActors;

/// <summary>
/// A replicated map: a live dictionary of the latest value of each key in a topic; see
/// <see cref="Flood.MapAsync"/>. Removed keys disappear from the map. Reads are thread-safe and cost a
/// local dictionary lookup.
/// </summary>
/// <remarks>
/// All readers get the same instance of a value, so do not change one in place. If a key's latest value cannot be
/// decoded, the map keeps the previous one and logs an error. After the node has ended, the map keeps its
/// contents.
/// </remarks>
/// <typeparam name="T">The type of the values.</typeparam>
/// <example><code>
/// await using var limits = await flood.MapAsync&lt;Limit&gt;("limits");
/// await limits.SetAsync("EUR/USD", new Limit(1_000_000));
/// limits.Changed += change => Console.WriteLine(change);
/// if (limits.TryGetValue("EUR/USD", out var limit)) Check(order, limit);
/// </code></example>
public sealed partial class FloodMap<T> : IReadOnlyDictionary<string, T>, IAsyncDisposable, IDisposable
{
    private readonly ReplicatedMapUpdater<T> _sink;
    private readonly IAsyncDisposable _subscription;
    private int _isDisposed;

    internal FloodMap(FloodTopic<T> topic, ReplicatedMapUpdater<T> sink, IAsyncDisposable subscription)
    {
        (Topic, _sink, _subscription) = (topic, sink, subscription);
        topic.Flood.OpenMaps.OnOpened(topic.Name, topic.Flood.Log);
    }

    /// <summary>
    /// Raised after each change is applied, one at a time and in order. A slow handler may see only the latest of
    /// several changes to a key. To miss no change, attach the handler before reading the map.
    /// </summary>
    public event Action<FloodMapChange<T>>? Changed
    {
        add => _sink.Changed += value;
        remove => _sink.Changed -= value;
    }

    /// <summary>The topic that holds the values.</summary>
    public FloodTopic<T> Topic { get; }

    /// <summary>How many keys have a value.</summary>
    public int Count => _sink.Count;

    /// <summary>The keys that have a value.</summary>
    public IEnumerable<string> Keys => this.Select(pair => pair.Key);

    /// <summary>The values, in no particular order.</summary>
    public IEnumerable<T> Values => this.Select(pair => pair.Value);

    /// <summary>Gets the value of a key.</summary>
    /// <exception cref="KeyNotFoundException">The key has no value.</exception>
    public T this[string key] => TryGetValue(key, out var value)
        ? value : throw new KeyNotFoundException(
            $"The key '{UntrustedTextSanitizer.Escape(key)}' has no value in the topic '{Topic.Name}'.");

    /// <summary>Whether a key has a value.</summary>
    public bool ContainsKey(string key) => _sink.TryGetValue(key, out _);

    /// <summary>The value of a key, if it has one.</summary>
    public bool TryGetValue(string key, [MaybeNullWhen(false)] out T value) => _sink.TryGetValue(key, out value);

    /// <inheritdoc/>
    public IEnumerator<KeyValuePair<string, T>> GetEnumerator() => _sink.Entries.GetEnumerator();

    /// <summary>
    /// Stops updating the map. The task completes when any running <see cref="Changed"/> handler has returned.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0) Topic.Flood.OpenMaps.OnClosed(Topic.Name);
        _sink.Writes.Close();
        return _subscription.DisposeAsync();
    }

    /// <summary>Stops updating the map, without waiting for a running <c>Changed</c> handler.</summary>
    public void Dispose() => _ = DisposeAsync().AsTask();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

/// <summary>A change to a <see cref="FloodMap{T}"/>: a new value or a removal.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
public sealed class FloodMapChange<T>
{
    private readonly T? _value;

    internal FloodMapChange(string key, T value) => (Key, _value) = (key, value);

    internal FloodMapChange(string key) => (Key, IsRemoval) = (key, true);

    /// <summary>The key.</summary>
    public string Key { get; }

    /// <summary>True if the key was removed or its value has expired.</summary>
    public bool IsRemoval { get; }

    /// <summary>The new value.</summary>
    /// <exception cref="InvalidOperationException">
    /// The change is a removal. Check <see cref="IsRemoval"/> first.
    /// </exception>
    public T Value => !IsRemoval ? _value! : throw new InvalidOperationException(
        $"The key '{Key}' was removed and has no value. Check IsRemoval before reading Value.");

    /// <inheritdoc/>
    public override string ToString() => IsRemoval ? $"{Key} was removed" : $"{Key} = {_value}";
}
