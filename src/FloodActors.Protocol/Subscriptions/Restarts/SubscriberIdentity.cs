namespace FloodActors.Subscriptions;

/// <summary>
/// The names by which a node recognises a topic's subscribers in its next run. A handler class uses its type name, and
/// a named actor its path. Other subscribers have no stable name, and share one with those that subscribed in the same
/// way. The values are stored and sent to peers.
/// </summary>
internal static class SubscriberIdentity
{
    public const string Lambda = "$lambda";
    public const string Enumeration = "$enumeration";
    public const string Stream = "$stream";

    /// <summary>Precedes the type of an actor with a generated name. Earlier builds recorded no type.</summary>
    public const string UnnamedActor = "$actor";

    /// <summary>The callbacks that were passed to the node at its start.</summary>
    public const string NodeCallbacks = "$callbacks";

    /// <summary>Subscribers that an earlier release recorded by topic, or that a failed start never created.</summary>
    public const string Unknown = "$unknown";

    /// <summary>All subscribers of a topic together. A new or renamed subscriber takes this position.</summary>
    public const string Any = "";

    /// <summary>True if different subscribers can have this identity.</summary>
    public static bool IsShared(string identity) => identity.StartsWith('$') && identity != NodeCallbacks;

    public static bool IsHandlerClass(string identity) => identity is [not ('$' or '/'), ..];
}
