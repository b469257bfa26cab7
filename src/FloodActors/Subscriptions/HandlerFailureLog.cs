using Akka.Actor;
using Akka.Event;

namespace FloodActors.Subscriptions;

/// <summary>
/// Logs the exceptions of one subscriber. A subscriber that fails for every message logs only the first few failures of
/// each minute.
/// </summary>
internal sealed class HandlerFailureLog
{
    internal const int MaxPerInterval = 10;
    private const long IntervalMs = 60_000;

    private readonly Lock _gate = new(); // an async void callback can fail on any thread
    private long _intervalEnd;
    private long _failures; // in the current interval

    /// <param name="log">The log.</param>
    /// <param name="e">The exception.</param>
    /// <param name="sink">The subscriber.</param>
    /// <param name="message">The message that was being handled; null for an event, or if it is unknown.</param>
    /// <param name="consequence">A clause that describes what happens next.</param>
    public void Write(
        ILoggingAdapter log, Exception e, SubscriberDeliverySink sink, FloodMessage? message, string consequence)
    {
        lock (_gate)
        {
            if (Environment.TickCount64 >= _intervalEnd)
            {
                if (_failures > MaxPerInterval)
                    consequence += $" ({_failures - MaxPerInterval} failures were not logged)";
                (_intervalEnd, _failures) = (Environment.TickCount64 + IntervalMs, 0);
            }
            if (++_failures > MaxPerInterval) return;
            if (_failures == MaxPerInterval) consequence += " (further failures in this minute are only counted)";
        }
        log.Error(
            e, "{Subscriber} threw; {Consequence}. Handler: {Handler}, topic: {Topic}, message: {MessageId}",
            sink.Name is null ? "A callback" : $"The subscriber '{sink.Name}'", consequence, NameOf(sink.Handler),
            message?.Topic ?? sink.Topic ?? "none", message?.Id.ToString() ?? "none");
    }

    /// <summary>Names a handler. A lambda is named after the type and the method that contain it.</summary>
    public static string NameOf(object handler)
    {
        if (handler is IActorRef actor) return actor.Path.ToString();
        if (handler is not Delegate { Method: { DeclaringType: { } type } method }) return NameOf(handler.GetType());
        var owner = type;
        while (owner.Name.StartsWith('<') && owner.DeclaringType is { } outer) owner = outer;
        var arguments = type.IsGenericType ? $"<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>" : "";
        return $"{NameOf(owner)}{arguments}.{method.Name.TrimStart('<').Split('>')[0]}";
    }

    private static string NameOf(Type type) => type.Name.Split('`')[0];
}
