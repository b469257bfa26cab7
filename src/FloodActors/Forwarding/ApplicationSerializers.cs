using Akka.Actor;
using Akka.Serialization;

namespace FloodActors.Forwarding;

/// <summary>Detects the serializers that an application has added to its actor system, such as Hyperion.</summary>
internal static class ApplicationSerializers
{
    /// <summary>
    /// True if the system has a serializer that is not built into Akka or FloodActors. The serializer's bindings do not
    /// matter, because any of the application's types may contain a <see cref="FloodMessage"/>.
    /// </summary>
    public static bool ExistIn(ActorSystem system) =>
        (system.Settings.Setup.Get<SerializationSetup>() is { HasValue: true, Value: var setup }
            && !setup.CreateSerializers((ExtendedActorSystem)system).IsEmpty)
        || system.Settings.Config.GetConfig("akka.actor.serializers").AsEnumerable()
            .Any(serializer => !IsBuiltIn(serializer.Value.GetString() ?? ""));

    /// <summary>Hyperion and the other optional serializers are in assemblies named Akka.Serialization.*.</summary>
    private static bool IsBuiltIn(string typeName) =>
        typeName.Split(',', StringSplitOptions.TrimEntries) is [_, var assembly, ..]
        && assembly.Split('.') is ["FloodActors"] or ["Akka"] or ["Akka", not "Serialization", ..];
}
