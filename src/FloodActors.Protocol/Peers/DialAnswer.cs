namespace FloodActors.Peers;

/// <summary>How the transport's latest attempt to connect to an address has ended.</summary>
internal enum DialOutcome
{
    /// <summary>No attempt has ended yet.</summary>
    Unknown,

    /// <summary>The node has a custom transport, which reports nothing.</summary>
    Unverifiable,

    /// <summary>The machine refused the connection, so no process listens on the port.</summary>
    Refused,

    /// <summary>The attempt failed in a way that a running node can cause, such as a timeout or a TLS error.</summary>
    Failed,

    /// <summary>An actor system answered with the address that it advertises.</summary>
    Answered,

    /// <summary>This process answered at an address of its own machine, so no load balancer lies between.</summary>
    AnsweredBySelf,
}

/// <summary>What the transport has found at a dialled address.</summary>
/// <param name="Outcome">How the latest attempt has ended.</param>
/// <param name="Advertised">The flood's address in the system that answered, if it differs from the dialled one.
/// </param>
internal readonly record struct DialAnswer(DialOutcome Outcome, FloodAddress? Advertised = null)
{
    /// <summary>True if a process accepted the connection, and then rejected or failed a handshake.</summary>
    public bool IsHandshakeRejected { get; init; }
}
