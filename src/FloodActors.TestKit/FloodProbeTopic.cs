using FloodActors.Actors;

namespace FloodActors.TestKit;

/// <summary>
/// A topic of a <see cref="FloodProbe"/>, created by <see cref="FloodProbe.Topic{T}(string, IFloodCodec{T})"/>. An
/// expectation fails if another event comes first, for example a message of another topic.
/// </summary>
/// <typeparam name="T">The type of the values.</typeparam>
/// <example><code>
/// var prices = probe.Topic&lt;Price&gt;("prices");
/// prices.Publish(new Price("EUR/USD", 1.09m));
/// await prices.ExpectAsync(price => price.Rate > 1.09m);
/// </code></example>
public sealed class FloodProbeTopic<T>
{
    private readonly FloodProbe _probe;
    private readonly IFloodCodec<T> _codec;
    private readonly TopicCodecAndKey _subject;
    private readonly TopicMessageDecoder<T> _reader;

    internal FloodProbeTopic(FloodProbe probe, string name, IFloodCodec<T> codec)
    {
        ArgumentNullException.ThrowIfNull(codec);
        (_probe, _codec, Name) = (probe, codec, name);
        _subject = FloodCodec.SubjectOf(name, codec);
        _reader = new TopicMessageDecoder<T>(codec);
    }

    /// <summary>The topic's name.</summary>
    public string Name { get; }

    /// <summary>
    /// Sends a value to the node under test, as if a peer node had called <c>PublishAsync</c>. Every call creates a new
    /// message, even if an equal value was sent before.
    /// </summary>
    /// <param name="value">The value.</param>
    public void Publish(T value) =>
        _probe.Send(TopicValueEncoder.Write(_codec, value, _subject, addsDiscriminator: true).MayRepeat());

    /// <summary>
    /// Sends a value to the node under test, as if a peer node had called <c>AppendAsync</c>. With content ids, the
    /// node drops a value without a key that equals an earlier one; <see cref="Publish"/> delivers every value.
    /// </summary>
    /// <param name="value">The value.</param>
    /// <param name="key">
    /// The key, or null for none. The value replaces every value of this key that the probe has received.
    /// </param>
    /// <exception cref="ArgumentException">The key is empty, too long or not printable.</exception>
    public void Send(T value, string? key = null) => _probe.Send(
        TopicValueEncoder.Write(_codec, value, key is null ? _subject : _subject.WithKey(key, removes: false)));

    /// <summary>Sends a tombstone that removes a key.</summary>
    /// <exception cref="ArgumentException">The key is empty, too long or not printable.</exception>
    public void Remove(string key) => _probe.Send(TopicValueEncoder.Removal(_subject, key));

    /// <summary>Expects that the next event is a value of this topic that its codec can decode.</summary>
    /// <param name="matches">The condition; null for any value.</param>
    /// <param name="key">The key that the message must have; null to accept any message, keyed or not.</param>
    /// <param name="timeout">By default the TestKit's.</param>
    public async Task<TopicMessage<T>> ExpectAsync(
        Predicate<T>? matches = null, string? key = null, TimeSpan? timeout = null)
    {
        TopicMessage<T>? read = null;
        await _probe.ExpectAsync(
            message => message is { IsRemoval: false } && message.Topic == Name && (key is null || message.Key == key)
                && _reader.TryRead(message, _reader.Decide(message), out read, out _)
                && matches?.Invoke(read.Value) != false,
            $"a matching {typeof(T).Name} in the topic '{Name}'" + (key is null ? "" : $" with the key '{key}'"),
            timeout).ConfigureAwait(false);
        return read!;
    }

    /// <summary>Expects that the next event is the removal of a key of this topic.</summary>
    /// <param name="key">The key.</param>
    /// <param name="timeout">By default the TestKit's.</param>
    public Task ExpectRemovalAsync(string key, TimeSpan? timeout = null) => _probe.ExpectAsync(
        message => message.IsRemoval && message.Topic == Name && message.Key == key,
        $"the removal of '{key}' in the topic '{Name}'", timeout);
}
