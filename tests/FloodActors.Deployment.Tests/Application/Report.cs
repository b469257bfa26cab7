using System.Diagnostics;
using System.Text.Json;

namespace FloodActors.Deployments;

/// <summary>
/// Writes the application's observations to standard output, from which <see cref="NodeRun"/> reads them. Writes are
/// unbuffered, so a kill loses none. All processes of a machine share the monotonic clock.
/// </summary>
internal static class Report
{
    /// <summary>Reports that the handler is entitled to every message that is published from now on.</summary>
    public static void Subscribed(string subscriber) => Write($"subscribed {subscriber}");

    /// <summary>Reports that the host has started and the initial sync is complete.</summary>
    public static void Ready() => Write("ready");

    public static void Unready(string? reason) => Write($"unready {reason}");

    public static void Health(string? description) => Write($"health {description}");

    public static void Linked(string peer) => Write($"linked {peer}");

    public static void Stopping() => Write("stopping");

    public static void Singleton(bool isRunning) => Write(isRunning ? "singleton started" : "singleton stopped");

    /// <summary>Reports the keys that a replica has when it becomes ready.</summary>
    public static void Keys(IEnumerable<string> keys) => Write(string.Join(' ', keys.Prepend("keys")));

    /// <summary>Reports a publish before it begins, because a kill can prevent the report of its completion.</summary>
    public static void Publishing(OrderBody body) => Write($"publishing {body.Publisher} {body.Number}");

    public static void Published(OrderBody body, IReadOnlyDictionary<string, string> headers, long beganAt) =>
        Console.WriteLine($"@ {beganAt} published {body.Topic} {body.Publisher} {body.Number} {body.Digest(headers)}");

    public static void Handled(
        string subscriber, OrderBody body, IReadOnlyDictionary<string, string> headers, bool isLate) =>
        Write($"handled {subscriber} {body.Publisher} {body.Number} {body.Digest(headers)} {isLate}");

    public static void SentActorMessage(string recipient, string message) => Write($"sent {recipient} {message}");

    public static void ReceivedActorMessage(string message) => Write($"received {message}");

    public static void Notice(string subscriber, object notice) => Write($"notice {subscriber} {notice}");

    public static void Observed(Observation observation) =>
        Write($"observed {JsonSerializer.Serialize(observation)}");

    public static void BurstCompleted() => Write("burst");

    /// <summary>Reports a broken guarantee that the application can see by itself.</summary>
    public static void Violation(string description) => Write($"violation {description}");

    private static void Write(string text) => Console.WriteLine($"@ {Stopwatch.GetTimestamp()} {text}");
}
