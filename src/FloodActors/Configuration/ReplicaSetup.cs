using Akka.Actor.Setup;

namespace FloodActors;

/// <summary>Marks an actor system whose configuration names no host, because all replicas share it.</summary>
internal sealed class ReplicaSetup : Setup;
