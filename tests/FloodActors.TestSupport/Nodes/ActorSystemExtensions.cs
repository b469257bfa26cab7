using Akka.Actor;

namespace FloodActors.Tests;

public static class ActorSystemExtensions
{
    /// <summary>Returns the address that the system advertises.</summary>
    public static Address OwnAddress(this ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    /// <summary>Returns the advertised address as HOST:PORT.</summary>
    public static string HostAndPort(this ActorSystem system) =>
        $"{system.OwnAddress().Host}:{system.OwnAddress().Port}";
}
