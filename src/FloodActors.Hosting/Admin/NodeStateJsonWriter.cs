using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Hosting.Admin;

/// <summary>
/// Writes a node's events and state as JSON, in the same form for standard output, the HTTP API and the dashboard.
/// </summary>
internal static class NodeStateJsonWriter
{
    public static JsonWriterOptions Options { get; } = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    /// <summary>
    /// Returns true if the event belongs in the JSON output. Two kinds are left out because no message was lost: a
    /// notice that keyed values were replaced by newer ones before delivery, and a notice about a slow or
    /// long-disconnected peer that missed nothing.
    /// </summary>
    public static bool IsReported(FloodEvent floodEvent) =>
        floodEvent is not (PeerForgotten { Missed: 0 } or ValuesSpared)
        && !(floodEvent is PeerLagged lagged && lagged.Skipped == lagged.History);

    /// <summary>Writes an event as a JSON object.</summary>
    /// <param name="json">The writer.</param>
    /// <param name="floodEvent">The event.</param>
    /// <param name="maxPayloadBytes">
    /// The payload limit in bytes. A longer payload is truncated, and its size is written too.
    /// </param>
    public static void Event(Utf8JsonWriter json, FloodEvent floodEvent, int maxPayloadBytes = int.MaxValue) =>
        Write(json, RecordOf(floodEvent, maxPayloadBytes));

    /// <summary>Writes a record of <see cref="EventJsonContext"/> as a JSON object, and flushes the writer.</summary>
    public static void Write(Utf8JsonWriter json, object record) =>
        JsonSerializer.Serialize(json, record, record.GetType(), EventJsonContext.Default);

    /// <summary>Writes records of <see cref="EventJsonContext"/> as an array in the open JSON object.</summary>
    public static void Rows(Utf8JsonWriter json, string name, IEnumerable<object> records)
    {
        json.WriteStartArray(name);
        foreach (var record in records) Write(json, record);
        json.WriteEndArray();
    }

    /// <summary>Writes the properties of a record as fields of the open JSON object.</summary>
    public static void Fields<T>(Utf8JsonWriter json, T record, JsonTypeInfo<T> type)
    {
        foreach (var field in JsonSerializer.SerializeToElement(record, type).EnumerateObject()) field.WriteTo(json);
    }

    /// <summary>Returns the JSON object with the fields that <paramref name="writeFields"/> writes.</summary>
    public static ReadOnlyMemory<byte> ObjectOf(Action<Utf8JsonWriter> writeFields)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, Options))
        {
            json.WriteStartObject();
            writeFields(json);
            json.WriteEndObject();
        }
        return bytes.WrittenMemory;
    }

    /// <summary>Returns the message that an event delivers, or null if it delivers none.</summary>
    public static FloodMessage? MessageOf(FloodEvent floodEvent) => floodEvent switch
    {
        MessageReceived received => received.Message,
        MessageAppended appended => appended.Message,
        MessageUndecodable undecodable => undecodable.Message,
        _ => null,
    };

    /// <summary>
    /// Returns the named JSON arrays for a snapshot of a node. <c>messages</c> holds the log. <c>latest</c> holds the
    /// latest value of each key, and is omitted if there are no keys.
    /// </summary>
    public static IEnumerable<(string Name, IReadOnlyList<FloodMessage> Messages)> PartsOf(FloodData data)
    {
        yield return ("messages", data.Messages);
        if (data.Latest.Count > 0) yield return ("latest", data.Latest);
    }

    /// <summary>Writes a message as a complete JSON object.</summary>
    public static void DataMessage(Utf8JsonWriter json, FloodMessage message, int maxPayloadBytes = int.MaxValue) =>
        Write(json, MessageJson.EventOf(message, maxPayloadBytes));

    /// <summary>Writes a node's log messages and the latest value of each key into the open JSON object.</summary>
    public static void Data(Utf8JsonWriter json, FloodData data)
    {
        foreach (var (name, messages) in PartsOf(data))
            Rows(json, name, messages.Select(message => MessageJson.EventOf(message, int.MaxValue)));
    }

    /// <summary>Writes the node's statistics as fields of the open JSON object.</summary>
    public static void Stats(Utf8JsonWriter json, FloodStats stats)
    {
        foreach (var (name, value) in StatsJsonFields.CountersOf(stats)) json.WriteNumber(name, value);
        foreach (var field in StatsJsonFields.FieldsOf(stats)) field.WriteTo(json);
    }

    /// <summary>Writes the store's statistics into the current object.</summary>
    public static void Store(Utf8JsonWriter json, StoreStats store)
    {
        foreach (var field in StatsJsonFields.FieldsOf(store)) field.WriteTo(json);
    }

    private static object RecordOf(FloodEvent floodEvent, int maxBytes) => floodEvent switch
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
