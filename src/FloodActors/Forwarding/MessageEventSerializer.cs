using System.Runtime.Serialization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Akka.Actor;
using Akka.Serialization;

namespace FloodActors.Forwarding;

/// <summary>
/// The Akka serializer for a <see cref="FloodMessage"/> and the events that contain one. These types cannot have Akka
/// surrogates, because their assembly does not reference Akka. The other events use the application's serializer.
/// </summary>
internal sealed class MessageEventSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>The types that <c>reference.conf</c> binds to this serializer. It creates no others.</summary>
    private static readonly Type[] Types =
    [
        typeof(FloodMessage), typeof(MessageReceived), typeof(MessageAppended), typeof(MessageDropped),
        typeof(MessageUndecodable), typeof(MessageSetAside), typeof(SubscriberStuck),
    ];

    private readonly bool _isHardened = FloodHardening.DistrustsPeers(system);

    public override int Identifier => 7464;

    private JsonSerializerOptions Options => field ??= new() { Converters = { new MessageConverter(system) } };

    public override string Manifest(object o) => o.GetType().Name;

    public override byte[] ToBinary(object obj) => JsonSerializer.SerializeToUtf8Bytes(obj, Options);

    public override object FromBinary(byte[] bytes, string manifest)
    {
        if (_isHardened) throw new SerializationException("A hardened actor system accepts no forwarded events.");
        var type = Array.Find(Types, candidate => candidate.Name == manifest)
            ?? throw new SerializationException($"The event '{manifest}' is unknown. Upgrade FloodActors here.");
        return JsonSerializer.Deserialize(bytes, type, Options)!;
    }

    private sealed class MessageConverter(ActorSystem receiver) : JsonConverter<FloodMessage>
    {
        public override FloodMessage Read(
            ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize<ForwardedMessage>(ref reader, options)!.Restore(receiver);

        public override void Write(Utf8JsonWriter writer, FloodMessage value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, ForwardedMessage.Of(value), options);
    }
}
