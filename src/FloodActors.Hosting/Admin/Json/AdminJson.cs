using System.Buffers;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Hosting.Admin;

/// <summary>
/// Writes and reads the records of this folder, which the admin socket, the HTTP API, the dashboard and the CLI share.
/// Scripts read their fields, so the names and the order must not change. A null field is omitted, unless it or its
/// record has the condition <see cref="JsonIgnoreCondition.Never"/>.
/// </summary>
[JsonSerializable(typeof(ActionJson)), JsonSerializable(typeof(AppendResultJson))]
[JsonSerializable(typeof(CancelledJson)), JsonSerializable(typeof(DataJson))]
[JsonSerializable(typeof(DeadLetterChangeJson)), JsonSerializable(typeof(DeadLettersJson))]
[JsonSerializable(typeof(DroppedJson)), JsonSerializable(typeof(ErrorJson))]
[JsonSerializable(typeof(EventJson)), JsonSerializable(typeof(GroupsJson))]
[JsonSerializable(typeof(HealthJson)), JsonSerializable(typeof(HistoryJson))]
[JsonSerializable(typeof(JobCommandJson)), JsonSerializable(typeof(JobsJson))]
[JsonSerializable(typeof(JobStatusJson)), JsonSerializable(typeof(JsonObject))]
[JsonSerializable(typeof(LaggedJson)), JsonSerializable(typeof(LocalNodeJson))]
[JsonSerializable(typeof(MapsJson)), JsonSerializable(typeof(MapValuesJson))]
[JsonSerializable(typeof(NodeNameJson)), JsonSerializable(typeof(NodesJson))]
[JsonSerializable(typeof(PageAccessJson)), JsonSerializable(typeof(PageHistoryJson))]
[JsonSerializable(typeof(PageMessagesJson)), JsonSerializable(typeof(PageStatusJson))]
[JsonSerializable(typeof(PageValuesJson)), JsonSerializable(typeof(PauseResultJson))]
[JsonSerializable(typeof(PeersJson)), JsonSerializable(typeof(RecurringJobsJson))]
[JsonSerializable(typeof(RecurringRunsJson)), JsonSerializable(typeof(RetryingJobsJson))]
[JsonSerializable(typeof(ScheduleJson)), JsonSerializable(typeof(StatsJson))]
[JsonSerializable(typeof(SubscribersJson)), JsonSerializable(typeof(TopicsJson))]
[JsonSerializable(typeof(TriggeredJson)), JsonSerializable(typeof(UnreachableJson))]
[JsonSerializable(typeof(ValuesJson))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    MaxDepth = 1000)] // A payload alone may have 512 levels (flood.json.max-depth).
internal sealed partial class AdminJson : JsonSerializerContext
{
    private static readonly JavaScriptEncoder Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping;

    public static JsonWriterOptions WriterOptions { get; } = new() { Encoder = Encoder, SkipValidation = true };

    /// <summary>The options for reading, and for writing without a <see cref="Utf8JsonWriter"/>.</summary>
    private static JsonSerializerOptions StreamOptions => field ??= new(Default.Options)
    {
        Encoder = Encoder, TypeInfoResolver = Default.WithAddedModifier(RequireReferences),
    };

    /// <summary>Writes a record, and flushes the writer.</summary>
    public static void Write(Utf8JsonWriter json, object record) =>
        JsonSerializer.Serialize(json, record, record.GetType(), Default);

    public static void Write(IBufferWriter<byte> output, object record)
    {
        using var json = new Utf8JsonWriter(output, WriterOptions);
        Write(json, record);
    }

    /// <summary>Writes a record in parts, so that a large one is never in memory as a whole.</summary>
    public static Task WriteAsync(Stream output, object record, CancellationToken cancellation) =>
        JsonSerializer.SerializeAsync(output, record, StreamOptions.GetTypeInfo(record.GetType()), cancellation);

    public static ReadOnlyMemory<byte> BytesOf(object record)
    {
        var bytes = new ArrayBufferWriter<byte>();
        Write(bytes, record);
        return bytes.WrittenMemory;
    }

    /// <exception cref="JsonException">The bytes are not a record of this type.</exception>
    public static object Read(ReadOnlySpan<byte> json, Type type) =>
        JsonSerializer.Deserialize(json, StreamOptions.GetTypeInfo(type))
            ?? throw new JsonException("the response is not a JSON object.");

    /// <summary>Returns null if the bytes are not a record of this type.</summary>
    public static T? TryRead<T>(ReadOnlySpan<byte> json)
        where T : class
    {
        try
        {
            return (T)Read(json, typeof(T));
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Formats a time in UTC, with all seven decimals.</summary>
    public static string? Time(DateTimeOffset? time) => time?.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);

    /// <summary>Returns the JSON name of a state, such as <c>no-members</c>.</summary>
    public static string NameOf(Enum state) => JsonNamingPolicy.KebabCaseLower.ConvertName(state.ToString());

    /// <summary>Rejects another server's JSON, which would otherwise leave non-nullable properties null.</summary>
    private static void RequireReferences(JsonTypeInfo type)
    {
        foreach (var property in type.Properties)
            property.IsRequired |= !property.PropertyType.IsValueType
                && property.AssociatedParameter is { IsNullable: false, IsMemberInitializer: false };
    }
}
