using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Akka.Event;

namespace FloodActors.Diagnostics;

/// <summary>
/// Counts the messages that a reader's configured codec did not write, or may not have written, and logs the first for
/// each type. Thread-safe.
/// </summary>
internal sealed class CodecFallbackReporter(TagList tags, ILoggingAdapter log)
{
    private readonly ConcurrentDictionary<(Type Type, string Report), bool> _logged = new();
    private long _fallbacks;
    private long _ambiguous;

    public IEnumerable<Measurement<long>> Fallbacks() => [new(Volatile.Read(ref _fallbacks), tags)];

    public IEnumerable<Measurement<long>> Ambiguous() => [new(Volatile.Read(ref _ambiguous), tags)];

    public void OnFallback(FloodMessage message, Type type)
    {
        Interlocked.Increment(ref _fallbacks);
        if (!_logged.TryAdd((type, nameof(OnFallback)), true)) return;
        log.Warning(
            "A message from {Origin} in the topic '{Topic}' was written without the codec or resolver that is "
                + "configured for {Type}, and is read in the default format. Upgrade the publisher, give it the same "
                + "codec, and write stored values again. Further occurrences are counted in flood.messages.fallback "
                + "and not logged",
            message.Origin, message.Topic, type);
    }

    public void OnChanged(FloodMessage message, Type type)
    {
        Interlocked.Increment(ref _ambiguous);
        if (!_logged.TryAdd((type, nameof(OnChanged)), true)) return;
        log.Warning(
            "A message from {Origin} in the topic '{Topic}' is read in the default format, and the codec that is "
                + "configured for {Type} would change its value. Members that the codec removes stay removed, and "
                + "most others keep their stored values. Write stored values again to apply the codec, or read them "
                + "with FloodCodec.Json<T>(). Further occurrences are counted in flood.messages.ambiguous and not "
                + "logged",
            message.Origin, message.Topic, type);
    }

    public void OnAmbiguous(FloodMessage message, Type type)
    {
        Interlocked.Increment(ref _ambiguous);
        if (!_logged.TryAdd((type, nameof(OnAmbiguous)), true)) return;
        log.Warning(
            "A message from {Origin} in the topic '{Topic}' has one value in the default format, and another with the "
                + "codec that is configured for {Type}. The configured codec's value is delivered. If the publisher "
                + "meant the default format, read the topic with FloodCodec.Json<T>(). Further occurrences are "
                + "counted in flood.messages.ambiguous and not logged",
            message.Origin, message.Topic, type);
    }
}
