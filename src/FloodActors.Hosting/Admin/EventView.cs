namespace FloodActors.Hosting.Admin;

/// <summary>Describes a node's events, in the same form for standard output, the HTTP API and the dashboard.</summary>
internal static class EventView
{
    /// <summary>
    /// Returns true if the event belongs in the JSON output. Two kinds are left out because no message was lost: a
    /// notice that keyed values were replaced by newer ones before delivery, and a notice about a slow or
    /// long-disconnected peer that missed nothing.
    /// </summary>
    public static bool IsReported(FloodEvent floodEvent) =>
        floodEvent is not (PeerForgotten { Missed: 0 } or ValuesSpared)
        && !(floodEvent is PeerLagged lagged && lagged.Skipped == lagged.History);

    /// <summary>Returns the message that an event delivers, or null if it delivers none.</summary>
    public static FloodMessage? MessageOf(FloodEvent floodEvent) => floodEvent switch
    {
        MessageReceived received => received.Message,
        MessageAppended appended => appended.Message,
        MessageUndecodable undecodable => undecodable.Message,
        _ => null,
    };

    /// <summary>Returns an event's record. A payload beyond the limit is truncated, and its size is added.</summary>
    public static object RecordOf(FloodEvent floodEvent, int maxBytes = int.MaxValue) => floodEvent switch
    {
        _ when MessageOf(floodEvent) is { } message => MessageJson.EventOf(message, maxBytes),
        MessageDropped(var message) when new PayloadJson(message, maxBytes) is var payload =>
            new DroppedJson(JsonEventNames.Dropped, payload, payload.FullSize),
        PeerConnected e => new EventJson(JsonEventNames.Connected, Peer: e.Peer),
        PeerCaughtUp e => new EventJson(JsonEventNames.CaughtUp, Peer: e.Peer),
        PeerDisconnected e =>
            new EventJson(JsonEventNames.Disconnected, Peer: e.Peer, Reason: e.Reason, Left: e.HasLeft),
        PeerRefused e => new EventJson(JsonEventNames.Refused, Peer: e.Peer, Reason: e.Reason),
        PeerUnreachable e =>
            new UnreachableJson(JsonEventNames.Unreachable, NodeAddressFormatter.Of(e.Address), e.Hint),
        PeerLagged e => new LaggedJson(JsonEventNames.Lagged, e.Peer, e.Skipped - e.History),
        PeerForgotten e => new LaggedJson(JsonEventNames.Lagged, e.Peer, e.Missed),
        SubscriberLagged e => new LaggedJson(JsonEventNames.Lagged, Peer: null, e.Skipped),
        MessagesMissed e => new EventJson(JsonEventNames.Missed, Count: e.Count),
        MessageRejected e => new EventJson(JsonEventNames.Rejected, Reason: e.Rejection.Message),
        StoreFailed e => new EventJson(JsonEventNames.StoreFailed, Reason: e.Reason),
        StoreRecovered e => new EventJson(JsonEventNames.StoreRecovered, Missed: e.Missed),
        _ => new EventJson(JsonEventNames.Error, Message: ErrorTextOf(floodEvent)),
    };

    private static string ErrorTextOf(FloodEvent floodEvent) => floodEvent switch
    {
        MessageRefused { Count: 1 } e => $"message {e.Message} from {e.Peer} was rejected: {e.Reason}",
        MessageRefused e => $"{e.Count} messages from {e.Peer} were rejected, the last of them {e.Message}: {e.Reason}",
        MessageNotSent { Count: 1 } e => $"message {e.Message} was not sent to {e.Peer}: {e.Reason}",
        MessageNotSent e => $"{e.Count} messages were not sent to {e.Peer}, the last of them {e.Message}: {e.Reason}",
        MessagesGivenUp e => $"{e.Count} missing messages will be dropped if they arrive later: "
            + "an origin left more gaps than flood.seen.max-intervals",
        OriginForgotten e => (e.Count == 1
                ? $"origin {e.Origin:x16} was evicted from the deduplication window "
                : $"{e.Count} origins were evicted from the deduplication window, the last of them {e.Origin:x16} ")
            + "(flood.seen.max-origins); late duplicates from an evicted origin are delivered again",
        MessageSetAside e => $"'{e.Subscriber}' dead-lettered a message from {e.Message.Origin}: {e.Reason}",
        SubscriberStuck e => $"the durable subscription '{e.Subscriber}' is stalled; the node's log has the cause",
        SubscriberMissed e => $"{e.Count} messages were deleted before '{e.Subscriber}' had handled them",
        _ => floodEvent.ToString(),
    };
}
