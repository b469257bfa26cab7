using Akka.Event;
using FloodActors.Groups.Records;
using FloodActors.Topics;

namespace FloodActors.Groups;

/// <summary>
/// Makes the handlers of several types one member. Each message goes to the handler of the most specific type that
/// receives it. Equal ordering keys have equal hashes, so a key has one order across the types.
/// </summary>
internal sealed class TypeDispatchingHandler : GroupHandler
{
    private readonly TopicGroupHandler[] _handlers; // a derived type precedes its base types
    private readonly UndecodableMessageLog _undecodable = new();
    private ILoggingAdapter _log = NoLogger.Instance;
    private string _group = "";

    /// <exception cref="InvalidOperationException">The handlers' types do not share a family.</exception>
    public TypeDispatchingHandler(IReadOnlyList<TopicGroupHandler> handlers, string topic, string group)
    {
        var first = handlers[0];
        if (handlers.Skip(1).FirstOrDefault(other => !AreRelated(first.Family, other.Family)) is { } unrelated)
            throw new InvalidOperationException(
                $"The handlers {first.Name} and {unrelated.Name} share the group '{group}' of the topic '{topic}', but "
                + $"messages of {first.Type.Name} and {unrelated.Type.Name} cannot be told apart. List both types on "
                + "one base type with [JsonDerivedType] and discriminators, or give each handler its own topic.");
        _handlers =
            [.. handlers.OrderByDescending(one => handlers.Count(other => one.Type.IsAssignableTo(other.Type)))];
        TypeName = string.Join("', '", handlers.Select(one => one.Family!.Name).Order(StringComparer.Ordinal));
        Types = TypeSet.Of(handlers.SelectMany(one => one.ReceivedTypes));
    }

    public override DateTimeOffset StartFrom => _handlers[0].StartFrom;

    public override IEnumerable<Type> Classes => _handlers.SelectMany(one => one.Classes);

    public override string TypeName { get; }

    public override TypeSet Types { get; }

    public override void OnStarting(string group, ILoggingAdapter log)
    {
        (_group, _log) = (group, log);
        foreach (var handler in _handlers) handler.OnStarting(group, log);
    }

    public override HandlerRoute RouteOf(FloodMessage message)
    {
        var (handler, decision) = Choose(message);
        if (handler is { } index) _handlers[index].WarnOf(decision, message);
        return SharedRoute(decision, handler);
    }

    public override void WarnOfGuess(HandlerRoute route, string topic)
    {
        // A message without a type may be meant for any of the handlers.
        var handlers =
            route.Decision.Warning == TypeWarning.UntypedPassedOver ? _handlers : [_handlers[route.Handler!.Value]];
        TypeWarningLog.WriteGuess(
            _log, route.Decision, topic, $"{NamesOf(handlers)} of the group '{_group}'",
            [.. handlers.Select(one => one.Family!)]);
    }

    public override ulong? KeyHashOf(FloodMessage message, HandlerRoute route) =>
        route.Handler is { } index ? _handlers[index].KeyHashOf(message, route) : null;

    public override Task InvokeAsync(
        FloodMessage? message, MessageHandlerInvocation call, CancellationToken cancellation)
    {
        if (call.Route!.Handler is { } index) return _handlers[index].InvokeAsync(message, call, cancellation);
        var error = new UnreadableMessageException(
            "The message records no type, and its members do not identify one of the group's handlers. Publish it "
            + "again with a listed type, or set StartFrom to skip the earlier messages.");
        _undecodable.Write(_log, NamesOf(_handlers), _group, message!, error, hasUnknownType: false);
        throw error;
    }

    private static string NamesOf(TopicGroupHandler[] handlers) =>
        string.Join(" or ", handlers.Select(one => one.Name).Distinct());

    private static bool AreRelated(TypeFamily? first, TypeFamily? second) => first is not null && second is not null
        && first.Listed.Select(one => one.Base).Intersect(second.Listed.Select(one => one.Base)).Any();

    /// <summary>
    /// Returns the index of the handler that gets a message. If none does, prefers one that cannot decode the message
    /// or has a warning. Returns null for a message without a type that unrelated handlers would read equally well.
    /// </summary>
    private (int? Handler, TypeDecision Decision) Choose(FloodMessage message)
    {
        (int? Handler, TypeDecision Decision) refusal = default;
        List<(int Handler, TypeDecision Decision)>? candidates = null;
        for (var handler = 0; handler < _handlers.Length; handler++)
        {
            var decision = _handlers[handler].DecideSilently(message);
            // A handler that gets the value as its own type precedes one that would only read it as another type.
            if (decision.ValueType is not null) return (handler, decision);
            if (decision.Outcome == TypeOutcome.Deliver) (candidates ??= []).Add((handler, decision));
            else if (refusal.Handler is null || decision.Outcome == TypeOutcome.Undecodable
                || decision.Warning == TypeWarning.BaseTypePassedOver
                || (decision.MayLoseMessage && refusal.Decision is { PassesOver: true, Warning: TypeWarning.None }))
                refusal = (handler, decision);
        }
        if (candidates is null) return refusal;
        if (candidates.FindIndex(one => one.Decision.Fit is null) is >= 0 and var named) return candidates[named];
        var best = candidates.MaxBy(one => one.Decision.Fit);
        return candidates.TrueForAll(other => other.Decision.Fit < best.Decision.Fit
                || _handlers[best.Handler].Type.IsAssignableTo(_handlers[other.Handler].Type))
            ? best : (null, new TypeDecision(TypeOutcome.Undecodable, TypeName: null));
    }
}
