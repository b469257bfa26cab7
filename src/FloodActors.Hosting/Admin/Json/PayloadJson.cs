using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Unicode;

namespace FloodActors.Hosting.Admin;

/// <summary>
/// A message's payload. Text becomes a string, and JSON is embedded as is. Binary payloads and invalid text or JSON are
/// written as Base64.
/// </summary>
/// <param name="Message">The message; null in a payload that was read from JSON.</param>
/// <param name="MaxBytes">The limit beyond which the payload is truncated.</param>
[JsonConverter(typeof(Converter))]
internal readonly record struct PayloadJson(FloodMessage? Message, int MaxBytes)
{
    /// <summary>The size of a payload that is truncated; otherwise null.</summary>
    public int? FullSize => Message?.Body.Length > MaxBytes ? Message.Body.Length : null;

    /// <summary>The value of a payload that was read from JSON.</summary>
    public JsonElement Value { get; private init; }

    /// <summary>Returns the payload's JSON text.</summary>
    public override string ToString() => Encoding.UTF8.GetString(AdminJson.BytesOf(this).Span);

    internal sealed class Converter : JsonConverter<PayloadJson>
    {
        public override PayloadJson Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            new() { Value = JsonElement.ParseValue(ref reader) };

        public override void Write(Utf8JsonWriter json, PayloadJson payload, JsonSerializerOptions options)
        {
            if (payload.Message is not { } message)
            {
                json.WriteRawValue(JsonMarshal.GetRawUtf8Value(payload.Value), skipInputValidation: true);
                return;
            }
            var body = message.Body.Span;
            if (payload.FullSize is not null)
                json.WriteStringValue(message.Kind is PayloadKind.Text or PayloadKind.Json
                    ? Encoding.UTF8.GetString(body[..payload.MaxBytes]).TrimEnd('\uFFFD') : "");
            else if (message.Kind == PayloadKind.Text && Utf8.IsValid(body)) json.WriteStringValue(body);
            else if (message.Kind == PayloadKind.Json && JsonOf(message) is { } value)
            {
                // The output must stay on one line. JSON without a topic is already compact, but a topic's codec may
                // have added line feeds, so that JSON is rewritten.
                if (message.Topic is null) json.WriteRawValue(body, skipInputValidation: true);
                else value.WriteTo(json);
            }
            else
            {
                json.WriteStartObject();
                json.WriteBase64String("base64", body);
                json.WriteEndObject();
            }
        }

        private static JsonElement? JsonOf(FloodMessage message)
        {
            try
            {
                return message.AsJson();
            }
            catch (UndecodablePayloadException)
            {
                return null;
            }
        }
    }
}
