using System.Diagnostics;
using FloodActors.Diagnostics;

namespace FloodActors;

/// <content>Traces appends and handler calls with <see cref="Activity"/>.</content>
public sealed partial class Flood
{
    /// <summary>Starts the span of an append, unless its topic is one of the library's own.</summary>
    internal Activity? StartAppendSpan(TopicCodecAndKey? subject) =>
        FloodDiagnostics.IsTraced && subject?.Topic is var topic
            && topic?.StartsWith(ReservedTopics.Prefix, StringComparison.Ordinal) != true
            ? StartSpan(MessagingSpans.StartAppend, topic)
            : null;

    /// <summary>
    /// Adds the current activity's context and baggage to a header. As in <c>HttpClient</c>, they also travel when the
    /// activity is not sampled, so that receivers follow the sampling decision.
    /// </summary>
    internal PreparedAppend Traced(in PreparedAppend append) =>
        (Settings.Trace || (FloodDiagnostics.IsTraced && !Settings.IsTraceDisabled)) && Activity.Current is { } activity
            && append.Rejection is null && !ReservedTopics.Has(append.Request.Header)
            ? append with { Request = append.Request with { Header = WithContext(append.Request.Header, activity) } }
            : append;

    private byte[] WithContext(byte[]? header, Activity activity)
    {
        var baggage = MessagingSpans.BaggageOf(activity);
        var baggageBytes = baggage.Count == 0 ? 0 : baggage.Sum(member => member.Length + 1) - 1;
        header = MessageHeader.WithTrace(header ?? MessageHeader.Create(default), activity.Context, baggageBytes);
        if (baggage.Count == 0) return header;
        header = MessageHeader.WithBaggage(header, baggage, out var isWhole);
        if (!isWhole) _shared.Diagnostics?.OnBaggageDropped(baggageBytes);
        return header;
    }

    // An exception must not affect the traced operation, because the application's activity listeners run here.
    private Activity? StartSpan<T>(Func<T, Activity?> start, T argument)
    {
        try
        {
            var activity = start(argument);
            if (activity is not null) _shared.Diagnostics?.Tag(activity);
            return activity;
        }
        catch (Exception e)
        {
            _shared.Diagnostics?.OnListenerFailed(e);
            return null;
        }
    }

    internal void EndSpan(Activity? activity, AppendResult? result = null)
    {
        if (activity is null) return;
        try
        {
            if (result is Appended appended) activity.SetTag(MessagingSpans.MessageIdTag, appended.Id.ToString());
            if (result is Rejected rejected) MessagingSpans.SetRejected(activity, rejected.Rejection);
            activity.Dispose();
        }
        catch (Exception e)
        {
            _shared.Diagnostics?.OnListenerFailed(e);
        }
    }
}
