using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Event;
using FloodActors.Diagnostics;

namespace FloodActors.Presence;

/// <summary>
/// Counts the invalid records received on the library's internal <c>$flood.*</c> topics, and logs the first one of each
/// topic.
/// </summary>
internal static class InvalidRecords
{
    private const int MaxReasonLength = 300;

    private static readonly ConcurrentDictionary<Flood, ConcurrentDictionary<string, long>> Counts =
        new(ReferenceEqualityComparer.Instance);

    private static readonly Meter Meter = new(FloodDiagnostics.MeterName);

    static InvalidRecords() => Meter.CreateObservableCounter(
        "flood.records.invalid", Measure, "{record}", "Records of reserved topics that were skipped as invalid.");

    /// <summary>
    /// Counts an invalid record that the caller is skipping, and logs it if it is the first in its topic.
    /// </summary>
    /// <param name="flood">The flood that received the record.</param>
    /// <param name="topic">The reserved topic.</param>
    /// <param name="origin">The node that sent the record.</param>
    /// <param name="reason">Why the record is invalid. It may quote the record.</param>
    public static void Report(Flood flood, string topic, string origin, string reason)
    {
        if (Counts.TryAdd(flood, [])) BackgroundWork.AfterEnd(flood, () => Counts.TryRemove(flood, out _));
        if (Counts.GetValueOrDefault(flood)?.AddOrUpdate(topic, 1, (_, count) => count + 1) != 1) return;
        BackgroundWork.LogOf(flood).Warning(
            "Skipped an invalid record from {Origin} in the reserved topic {Topic}. Only FloodActors may append to "
                + "this topic. Further invalid records are counted in flood.records.invalid and not logged. "
                + "Reason: {Reason}",
            origin, topic, UntrustedTextSanitizer.Sanitize(reason, MaxReasonLength));
    }

    /// <summary>Reports the record of a subscription's <see cref="MessageUndecodable"/> event.</summary>
    public static void Report(Flood flood, MessageUndecodable invalid) =>
        Report(flood, invalid.Message.Topic!, invalid.Message.Origin, invalid.Reason);

    /// <summary>
    /// Calls <paramref name="process"/> for a message of an internal <c>$flood.*</c> topic. If that throws
    /// <see cref="InvalidDataException"/>, the message is reported as invalid, and the exception is not rethrown.
    /// </summary>
    public static void ProcessOrReport(Flood flood, FloodMessage message, Action process)
    {
        try
        {
            process();
        }
        catch (InvalidDataException e)
        {
            Report(flood, message.Topic!, message.Origin, e.Message);
        }
    }

    /// <summary>Returns the number of invalid records that a running flood has skipped in a topic.</summary>
    public static long CountOf(Flood flood, string topic) =>
        Counts.GetValueOrDefault(flood)?.GetValueOrDefault(topic) ?? 0;

    private static IEnumerable<Measurement<long>> Measure() =>
        from flood in Counts
        from topic in flood.Value
        select new Measurement<long>(
            topic.Value, [.. ReachableNodesGauge.TagsOf(flood.Key), new("flood.topic", topic.Key)]);
}
