namespace FloodActors.Peers;

/// <summary>The sources of the addresses that a node dials. An address is dialled while any source wants it.</summary>
[Flags]
internal enum PeerSource
{
    None = 0,

    /// <summary>An entry of <c>flood.peers</c>, or a call of <c>ConnectAsync</c>.</summary>
    Application = 1,

    /// <summary>A member of the Akka cluster.</summary>
    Cluster = 2,

    /// <summary>An entry of <c>flood.seeds</c>.</summary>
    ConfiguredSeed = 4,

    /// <summary>An address that a seed's name resolves to, or that a member has advertised.</summary>
    LearnedFromSeeds = 8,

    /// <summary>A result of service discovery.</summary>
    Discovery = 16,

    Seeds = ConfiguredSeed | LearnedFromSeeds,
}
