using Akka.Event;

namespace FloodActors.Topics;

/// <summary>Warns once for each topic that a node's subscribers read as types without a common hierarchy.</summary>
internal sealed class UnrelatedTypesWarning
{
    /// <summary>Only the first topics are checked, because an application may create topics without end.</summary>
    private const int MaxTopics = 256;

    // The related types of each topic's subscribers; null after the warning.
    private readonly Dictionary<string, List<Type>?> _topics = [];

    public static void Check(Flood flood, string topic, IMessageTypeFilter? subscriber)
    {
        if (subscriber?.RelatedTypes is not [var type, ..] related
            || flood.StateOf<UnrelatedTypesWarning>().Add(topic, related) is not { } other)
            return;
        flood.Log.Warning(
            "The topic '{Topic}' has subscribers of the unrelated types {Type} and {OtherType}. Messages are not "
                + "routed by such types: each subscriber reads every message as its own type. Unless that is intended, "
                + "give each type its own topic, or list both on a base type with [JsonDerivedType] and discriminators",
            topic, other, type);
    }

    /// <summary>Records a subscriber's types. Returns the first subscriber's type if a warning is due.</summary>
    private Type? Add(string topic, IReadOnlyList<Type> related)
    {
        lock (_topics)
        {
            if (_topics.Count < MaxTopics) _topics.TryAdd(topic, [.. related]);
            if (_topics.GetValueOrDefault(topic) is not { } known) return null;
            var isRelated = known.Intersect(related).Any();
            _topics[topic] = isRelated ? [.. known.Union(related)] : null;
            return isRelated ? null : known[0];
        }
    }
}
