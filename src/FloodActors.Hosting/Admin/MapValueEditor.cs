using System.Text;
using System.Text.Json;
using FloodActors.Actors;

namespace FloodActors.Hosting.Admin;

/// <summary>Replaces a map's value with an operator's JSON, in a form that the application's maps can decode.</summary>
internal static class MapValueEditor
{
    /// <summary>
    /// Writes a value, which keeps the previous one's type and time to live, and its headers unless others are given.
    /// </summary>
    /// <returns>The append, once it has been queued.</returns>
    /// <exception cref="ArgumentException">A name is invalid, or the map could not decode the value.</exception>
    public static async Task<Task<AppendResult>> StartAsync(
        Flood flood, string topic, string key, JsonElement json, IReadOnlyDictionary<string, string>? headers)
    {
        TopicCodecAndKey.Checked(nameof(topic), topic, TopicCodecAndKey.MaxTopic);
        TopicCodecAndKey.Checked(nameof(key), key, TopicCodecAndKey.MaxKey);
        var maps = (await flood.FindOpenMapsAsync().ConfigureAwait(false))[topic].ToList();
        var previous = await flood.Invoke(node => node.State.Keys.LatestOf(topic, key)).ConfigureAwait(false);
        if (maps.Count == 0 && previous is { Kind: not (PayloadKind.Json or PayloadKind.Text) })
            throw new ArgumentException(
                $"The value was not written: it has the codec '{previous.Codec}', which does not read JSON. Change it "
                + "from the application.");

        var isText = json.ValueKind == JsonValueKind.String
            && (maps.FirstOrDefault()?.CodecName ?? previous?.Codec) == "text";
        var codec = isText ? "text" : "json";
        var kind = TopicValueEncoder.KindOf(codec);
        var body = Encoding.UTF8.GetBytes(isText ? json.GetString()! : json.GetRawText());
        var untyped = TopicCodecAndKey.Of(
            topic, codec, TopicCodecAndKey.VariantOf(previous?.Codec == codec ? previous.Header : null));
        untyped = previous?.Lifetime is { } ttl ? untyped.WithKey(key, ttl) : untyped.WithKey(key, removes: false);
        // Do not keep the recorded type of an undecodable value, because that type may be why it cannot be decoded.
        var subject = previous is { Kind: PayloadKind.Json } && WhyUndecodable(previous) is null
            ? untyped.WithType(TypeToKeep(previous, json)) : untyped;

        var value = flood.Preview(kind, subject.Header(isPadded: false), body, origin: "The editor");
        if (WhyUndecodable(value) is { } why) throw new ArgumentException($"The value was not written. {why}");
        return flood.AppendPayloadAsync(
            FloodPayload.Encoded(kind, body, subject), new AppendOptions { Headers = headers ?? previous?.Headers });

        string? WhyUndecodable(FloodMessage message) =>
            maps.Select(map => map.WhyUndecodable(message)).FirstOrDefault(reason => reason is not null);
    }

    /// <summary>Returns the type in a value's header, or null if the edit changes the JSON's discriminator.</summary>
    private static byte[]? TypeToKeep(FloodMessage previous, JsonElement edited)
    {
        var recorded = MessageHeader.TypeOf(previous.Header).ToArray();
        if (MessageTypeName.Parse(recorded) is not { } type) return null;
        return DiscriminatorIn(previous.AsJson()) == DiscriminatorIn(edited) ? recorded : null;

        // System.Text.Json writes the discriminator first, under a name that the application can choose.
        string? DiscriminatorIn(JsonElement json) => json.ValueKind != JsonValueKind.Object ? null
            : json.EnumerateObject().Where((member, index) =>
                    member.NameEquals("$type") || (index == 0 && type.Discriminators.Contains($"{member.Value}")))
                .Select(member => $"{member.Value}").FirstOrDefault();
    }
}
