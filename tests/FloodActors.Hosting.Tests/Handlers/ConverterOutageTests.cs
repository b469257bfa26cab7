using System.Buffers;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Actors;

namespace FloodActors.Hosting.Tests;

/// <summary>Tells the outage of a service that a JSON converter needs from malformed data.</summary>
public sealed partial class ConverterOutageTests : EventTypeTest
{
    private static readonly Dictionary<string, Func<Exception>> Errors = new()
    {
        ["keys"] = () => new CryptographicException("The key was not found in the key ring."),
        ["vault"] = () => new VaultException(),
        ["state"] = () => new InvalidOperationException("The client is not connected."),
        ["cancelled"] = () => new TaskCanceledException(),
        ["tampered"] = () => new AuthenticationTagMismatchException(),
    };

    [Theory, InlineData("keys", 1, true), InlineData("card", -1, false)]
    public async Task Member_pauses_for_a_converter_that_fails_but_not_for_an_invalid_value(
        string card, int id, bool pauses)
    {
        var flood = await StartAsync();
        var payments = flood.Topic<Payment>("events");
        var member = await payments.ConsumeAsync("billing", RecordAsync, new() { MaxAttempts = 2 });

        for (var i = 1; i <= 100; i++)
            await flood.Topic<JsonObject>("events").PublishAsync(new() { ["Id"] = id * i, ["Card"] = card });

        await Eventually.Holds(
            () => member.Status is { DeadLetters: 100 } or { State: GroupState.Paused }, "it has finished or paused");
        Assert.Equal(pauses, member.Status.State == GroupState.Paused);
    }

    [Theory]
    [InlineData("{'Id':1,'Card':'keys'}"), InlineData("{'Id':1,'Card':'vault'}"), InlineData("{'Card':'state'}")]
    [InlineData("{'Id':1,'Card':'cancelled'}"), InlineData("{'id':1,'card':'vault'}")]
    [InlineData("{'Id':1,'Parts':[{'Id':2,'Card':'vault'}]}"), InlineData("{'Id':1,'Payer':{'Name':'vault'}}")]
    public Task Exception_of_a_converter_is_an_outage(string json) => AssertIsOutage(json, true);

    [Theory]
    [InlineData("{'Id':1,'Card':"), InlineData("{'Id':'x'}"), InlineData("{'Id':1,'Card':7}"), InlineData("[]")]
    [InlineData("{'Id':1,'Card':'tampered'}"), InlineData("{'Id':1,'Card':'base64'}")]
    [InlineData("{'Id':1,'Card':'enum'}"), InlineData("{'Id':1,'Card':'overflow'}"), InlineData("{'Card':'node'}")]
    [InlineData("{'Id':1,'Card':'member'}"), InlineData("{'Id':1,'Card':'empty'}"), InlineData("{'Card':'short'}")]
    [InlineData("{'Card':'xml'}"), InlineData("{'Card':'zone'}"), InlineData("{'Card':'switch'}")]
    [InlineData("{'Id':-1,'Card':'card'}"), InlineData("{'Id':1,'Card':'card','Cents':-1}")]
    [InlineData("{'Id':13,'Card':'card'}"), InlineData("{'Id':1,'Parts':[{'Id':-1,'Card':'card'}]}")]
    public Task Malformed_data_is_no_outage(string json) => AssertIsOutage(json, false);

    [Theory, InlineData("vault", 1, true), InlineData("card", -1, false)]
    public Task Converter_of_a_derived_type_is_told_from_its_constructor(string card, int id, bool isOutage) =>
        AssertIsOutage($"{{'$type':'refund','Id':{id},'Card':'{card}'}}", isOutage, PaymentContext.Default.Transfer);

    private Task AssertIsOutage(string json, bool expected) =>
        AssertIsOutage(json, expected, PaymentContext.Default.Payment);

    private async Task AssertIsOutage<T>(string json, bool expected, JsonTypeInfo<T> generated)
    {
        var flood = await StartAsync();
        // The CLI and the dashboard send JSON as text.
        foreach (var codec in (IFloodCodec<string>[])[new RawJson(), FloodCodec.Text])
        {
            var topic = flood.Topic(codec.Name, codec);
            var messages = topic.MessagesAsync();
            await topic.PublishAsync(json.Replace('\'', '"'));
            var message = (await messages.FirstAsync()).Message;
            Assert.All([FloodCodec.Json<T>(), FloodCodec.Json(generated)], reader =>
                Assert.Equal(expected, Assert.Throws<UnreadableMessageException>(
                    () => new TopicMessageDecoder<T>(reader).Decode(message)).IsCodecFailure));
        }
    }

    internal sealed record Payment(
        int Id, [property: JsonConverter(typeof(Decrypting))] string? Card, List<Payment>? Parts, Payer? Payer)
        : IJsonOnDeserialized
    {
        public int Id { get; } = Id >= 0 ? Id : throw new VaultException();

        public int Cents { get; set => field = value >= 0 ? value : throw new InvalidOperationException(); }

        public void OnDeserialized()
        {
            if (Id == 13) throw new VaultException();
        }
    }

    [JsonDerivedType(typeof(Refund), "refund")]
    internal abstract record Transfer;

    internal sealed record Refund(int Id) : Transfer
    {
        public int Id { get; } = Id >= 0 ? Id : throw new VaultException();

        [JsonConverter(typeof(Decrypting))]
        public required string Card { get; init; }
    }

    internal readonly record struct Payer([property: JsonConverter(typeof(Decrypting))] string Name);

    internal sealed class Decrypting : JsonConverter<string>
    {
        public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetString()! switch
            {
                var text when Errors.TryGetValue(text, out var error) => throw error(),
                "base64" => $"{Convert.FromBase64String("?")}",
                "enum" => $"{Enum.Parse<DayOfWeek>("Never")}",
                "overflow" => $"{byte.Parse("300", null)}",
                "node" => $"{JsonNode.Parse("[]")!.AsObject()}",
                "member" => $"{JsonElement.Parse("{}").GetProperty("iv")}",
                "empty" => $"{"".Single()}",
                "xml" => $"{System.Xml.Linq.XElement.Parse("<")}",
                "zone" => $"{TimeZoneInfo.FindSystemTimeZoneById("Nowhere")}",
                "switch" => throw new System.Runtime.CompilerServices.SwitchExpressionException(),
                "short" => "iv".Split(':')[1],
                var text => text,
            };

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value);
    }

    private sealed class VaultException : Exception;

    private sealed class RawJson : IFloodCodec<string>
    {
        public string Name => "json";

        public void Encode(string value, IBufferWriter<byte> into) => FloodCodec.Text.Encode(value, into);

        public string Decode(ReadOnlyMemory<byte> body) => FloodCodec.Text.Decode(body);
    }

    [JsonSerializable(typeof(Payment)), JsonSerializable(typeof(Transfer))]
    private sealed partial class PaymentContext : JsonSerializerContext;
}
