using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>
/// Writes the application's observations to standard output, from which <see cref="NodeRun"/> reads them. Writes are
/// unbuffered, so a kill loses none. All processes of a machine share the monotonic clock.
/// </summary>
internal static class Report
{
    /// <summary>Reports that the handler is entitled to every message that is published from now on.</summary>
    public static void Subscribed() => Write("subscribed");

    /// <summary>Reports that the host has started and the initial sync is complete.</summary>
    public static void Ready() => Write("ready");

    public static void Published(Order order, long beganAt) =>
        Console.WriteLine($"@ {beganAt} published {order.Publisher} {order.Number}");

    public static void Handled(Order order, bool isLate) => Write($"handled {order.Publisher} {order.Number} {isLate}");

    public static void Notice(FloodEvent notice) => Write($"notice {notice}");

    public static void BurstCompleted() => Write("burst");

    /// <summary>Reports a broken guarantee that the application can see by itself.</summary>
    public static void Violation(string description) => Write($"violation {description}");

    private static void Write(string text) => Console.WriteLine($"@ {Stopwatch.GetTimestamp()} {text}");
}
