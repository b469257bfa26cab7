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
        || (subscriber.Form is Gateway { LossWarning: { } own }
            && process.Log.Any(line => line.At > time && line.Text.Contains(own)))
        || (subscriber.Form.Traits.HasFlag(Traits.WarningOnly) && process.Warnings.Any(IsLossWarning));

    /// <summary>Also accepts the node's only warning of a slow peer, if the subscriber is a stream peer.</summary>
    public bool WasToldOfOverloadAfter(long time) => WasToldAfter(time)
        || (subscriber.Form is Gateway && subscriber.Form.Traits.HasFlag(Traits.WarningOnly)
            && process.Warnings.Any(warning => warning.Contains("A peer was disconnected or is too slow")));

    /// <summary>The node warns of its own losses at most once a minute, so the time proves nothing.</summary>
    private bool IsLossWarning(string warning) =>
        warning.Contains(subscriber.Form is Gateway ? "This node may have missed" : "missed");
}
