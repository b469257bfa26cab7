using System.Runtime.Serialization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using FloodActors.Sections;

namespace FloodActors.Forwarding;

/// <summary>
/// The Akka serializer for a <see cref="FloodMessage"/>, and for the events and deliveries that contain one. It is used
/// only in place of Akka's JSON serializer, which cannot read these types.
/// </summary>
/// <remarks>
/// Hyperion copies the fields of a message and of its decoder. A running node reads only that form, so those fields
/// must not change.
/// </remarks>
internal sealed class MessageEventSerializer : SerializerWithStringManifest
{
    private const string DeliveryManifest = "Delivery";

    private static readonly Type[] Types =
    [
        typeof(FloodMessage), typeof(MessageReceived), typeof(MessageAppended), typeof(MessageDropped),
        typeof(MessageUndecodable), typeof(MessageSetAside), typeof(SubscriberStuck),
    ];

    private readonly bool _isHardened;

    public MessageEventSerializer(ExtendedActorSystem system)
        : base(system)
    {
        _isHardened = FloodHardening.DistrustsPeers(system);
        FallbackConfigSetup.ApplyTo(system);
    }

    public override int Identifier => 7464;

    // A trimmed application has no default resolver. Reflection still works, because this assembly is kept whole.
    private JsonSerializerOptions Options => field ??= new()
    {
        TypeInfoResolver = new DefaultJsonTypeInfoResolver(), Converters = { new MessageConverter(system) },
    };

    private Serializer ObjectSerializer => system.Serialization.FindSerializerForType(typeof(object));

    /// <summary>Returns the bindings of the types for which the application has not chosen a serializer.</summary>
    public static Config BindingsFor(ActorSystem system) => string.Join('\n', Types.Append(typeof(IDelivery))
        .Where(type => UsesJson(system, type))
        .Select(type => $"\"{type.FullName}, {type.Assembly.GetName().Name}\" = flood-events")
        .Prepend("akka.actor.serialization-bindings {").Append("}"));

    public override string Manifest(object o) => o is IDelivery ? DeliveryManifest : o.GetType().Name;

    public override byte[] ToBinary(object obj) => obj is IDelivery delivery
        ? ObjectSerializer.ToBinary(delivery.ToSurrogate()) : JsonSerializer.SerializeToUtf8Bytes(obj, Options);

    public override object FromBinary(byte[] bytes, string manifest)
    {
        if (_isHardened) throw new SerializationException("A hardened actor system accepts no forwarded events.");
        // The extension adds the bindings, which a system without a flood needs to forward the message again.
        FloodExtension.Of(system);
        if (manifest == DeliveryManifest)
            return ObjectSerializer.FromBinary<IDeliverySurrogate>(bytes).FromSurrogate(system);
        var type = Array.Find(Types, candidate => candidate.Name == manifest)
            ?? throw new SerializationException($"The event '{manifest}' is unknown. Upgrade FloodActors here.");
        return JsonSerializer.Deserialize(bytes, type, Options)!;
    }

    private static bool UsesJson(ActorSystem system, Type type)
    {
        try
        {
            return system.Serialization.FindSerializerForType(type) is NewtonSoftJsonSerializer;
        }
        catch (SerializationException)
        {
            return false; // The application serializes only the types that it has registered.
        }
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
