using System.Collections.Concurrent;

namespace FloodActors.Deployments;

/// <summary>A call of a handler. <paramref name="Digest"/> covers the message's body and headers.</summary>
internal sealed record HandlerCall(Order Order, long At, bool IsLate, string Digest);

/// <summary>The ledger's record of one subscriber in one process.</summary>
internal sealed class SubscriberRun(NodeRun process, Subscriber subscriber)
{
    public NodeRun Process => process;

    public Subscriber Subscriber => subscriber;

    public Consumption Consumption => subscriber.Form.Consumption;

    public long? SubscribedAt { get; set; }

    public ConcurrentQueue<HandlerCall> Calls { get; } = [];

    public ConcurrentQueue<(long At, string Text)> Notices { get; } = [];

    /// <summary>Returns true if the subscriber has received a notice since a time, or a warning in its place.</summary>
    public bool WasToldAfter(long time) =>
        Notices.Any(notice => notice.At > time)
        || (subscriber.Form.Traits.HasFlag(Traits.WarningOnly) && process.Warnings.Any(IsLossWarning));

    private static bool IsLossWarning(string warning) => warning.Contains("missed");
}
