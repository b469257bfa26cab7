using System.Diagnostics;

namespace FloodActors.Diagnostics;

/// <summary>
/// Starts the library's spans with the attributes of OpenTelemetry's semantic conventions for messaging. The attributes
/// are passed at creation, so that samplers can use them.
/// </summary>
internal static class MessagingSpans
{
    public const string MessageIdTag = "messaging.message.id";
    public const string ClientIdTag = "messaging.client.id";

    private const string BaggageField = "baggage";

    /// <param name="topic">The message's topic, or null if it has none.</param>
    public static Activity? StartAppend(string? topic)
    {
        var span = FloodDiagnostics.Source?.StartActivity(
            "flood append", ActivityKind.Producer, default(ActivityContext), Tags("append", "send", topic));
        // Inherit the flag "random", which .NET drops when it samples a child of the current activity.
        if (span?.Parent is { } parent)
            span.ActivityTraceFlags |= parent.ActivityTraceFlags & ~ActivityTraceFlags.Recorded;
        return span;
    }

    /// <summary>
    /// Starts the tracing span for a message's arrival at this node. The span does not cover the subscribers' handlers.
    /// </summary>
    public static Activity? StartDeliver(string? topic, ActivityContext parent) =>
        FloodDiagnostics.Source?.StartActivity(
            "flood deliver", ActivityKind.Consumer, parent, Tags("deliver", "receive", topic));

    /// <summary>Starts the span of a handler call, as a child of the publisher's span and linked to it.</summary>
    /// <param name="message">The message; null for a singleton task.</param>
    /// <param name="attempt">The number of the attempt.</param>
    /// <param name="tags">Further attributes.</param>
    public static Activity? StartProcess(FloodMessage? message, int attempt, KeyValuePair<string, object?>[] tags)
    {
        var publisher = message?.Trace;
        if (message is not null)
            tags = [.. tags.Concat(Tags("process", "process", message.Topic)).DistinctBy(tag => tag.Key)];
        var span = FloodDiagnostics.Source?.StartActivity(
                "flood process", message is null ? ActivityKind.Internal : ActivityKind.Consumer, publisher ?? default,
                tags, publisher is { } context ? [new ActivityLink(context)] : null)
            ?.SetTag(MessageIdTag, message?.Id.ToString()).SetTag("flood.attempt", attempt);
        if (span is null || MessageHeader.BaggageOf(message?.Header) is not { } baggage) return span;
        // Release 0.2.0-main.7 wrote empty values without the padding.
        baggage = string.Join(',', baggage.Split(',').Select(PadEmptyValue));
        var items = DistributedContextPropagator.Current.ExtractBaggage(
            baggage, static (text, field, out value, out values) =>
                (value, values) = (field == BaggageField ? (string?)text : null, null));
        foreach (var (key, value) in items ?? []) span.AddBaggage(key, value);
        return span;
    }

    /// <summary>Returns the encoded baggage members that the application's propagator sends for an activity.</summary>
    public static IReadOnlyList<string> BaggageOf(Activity activity)
    {
        if (!activity.Baggage.Any()) return [];
        List<string> members = [];
        var propagator = DistributedContextPropagator.Current;
        propagator.Inject(activity, carrier: null, (_, field, value) =>
        {
            // The propagator that was the default before .NET 10 uses the second name.
            if (field is BaggageField or "Correlation-Context")
                members = [.. value.Replace(" = ", "=").Split(',', StringSplitOptions.TrimEntries)];
        });
        if (propagator != DistributedContextPropagator.CreateW3CPropagator()) return members;
        // The default propagator silently omits the member that reaches its limit, and all later ones. Add those, so
        // that the message header decides what to drop. A key that would need escaping is not valid in baggage.
        var keys = members.Select(member => member.Split('=')[0]).ToHashSet();
        foreach (var (key, value) in activity.Baggage)
        {
            if (key is { Length: > 0 } && keys.Add(key) && Uri.EscapeDataString(key) == key)
                members.Add($"{key}={Uri.EscapeDataString(value ?? "")}");
        }
        return members.ConvertAll(PadEmptyValue);
    }

    public static void SetRejected(Activity activity, FloodRejection rejection) => activity
        .SetStatus(ActivityStatusCode.Error, rejection.Message).SetTag("error.type", rejection.Reason.ToString());

    /// <summary>
    /// Writes an empty value as a space, as the default propagator does. That propagator stops reading at a member with
    /// nothing after its equals sign, and so would lose all later members.
    /// </summary>
    private static string PadEmptyValue(string member) => member.Split('=', 2) is [_, ""] ? $"{member} " : member;

    private static TagList Tags(string operation, string type, string? topic)
    {
        var tags = new TagList
        {
            { "messaging.system", "floodactors" },
            { "messaging.operation.name", operation },
            { "messaging.operation.type", type },
        };
        if (topic is null) return tags;
        tags.Add("messaging.destination.name", topic);
        tags.Add(FloodDiagnostics.TopicTag, topic);
        return tags;
    }
}
