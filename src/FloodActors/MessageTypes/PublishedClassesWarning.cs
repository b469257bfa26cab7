using System.Collections;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Event;

namespace FloodActors.Topics;

/// <summary>
/// Warns once for each topic to which two message classes are published of which neither derives from the other. Such
/// messages do not record their type, so a handler would read both as its own class. Classes that a base type lists
/// with <c>[JsonDerivedType]</c> do record their type, and are not checked.
/// </summary>
/// <remarks>
/// The methods are thread-safe. They take no lock once a topic's message class is known. Each topic object calls
/// <see cref="Check"/> on its first publish, and some applications create a new topic object for every message.
/// </remarks>
internal sealed class PublishedClassesWarning
{
    /// <summary>Only the first topics are checked, because an application may create topics without end.</summary>
    internal const int MaxTopics = 1024;

    // For each topic, the most derived class that has been published to it; null once the topic has had its warning.
    private readonly ConcurrentDictionary<string, Type?> _topics = new();
    private readonly ConcurrentDictionary<Type, bool> _isEventClass = new();
    private readonly Lock _gate = new();
    private int _topicCount;

    public void Check(Flood flood, string topic, Type type)
    {
        var isSettled = _topics.TryGetValue(topic, out var known)
            ? known is null || known == type || type.IsAssignableFrom(known) : _topicCount == MaxTopics;
        if (isSettled || !_isEventClass.GetOrAdd(type, IsEventClass) || Add(topic, type) is not { } other) return;
        flood.Log.Warning(
            "The unrelated classes {Type} and {OtherType} are published to the topic '{Topic}'. Their messages record "
                + "no type, so each handler reads both as its own class. Unless that is intended, give each class its "
                + "own topic, register them with AddFloodJob, or list both on a base type with [JsonDerivedType] and "
                + "discriminators. Further classes of this topic are not logged",
            other, type, topic);
    }

    /// <summary>
    /// Whether a type stands for one kind of event. False for a general-purpose type that can hold any event, such as a
    /// dictionary, a string or an anonymous type.
    /// </summary>
    private static bool IsEventClass(Type type) =>
        !JsonRoundTripValidator.IsOfSystem(type) && !type.IsAssignableTo(typeof(IEnumerable)) && !type.IsEnum
        && !type.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false);

    /// <summary>
    /// Records that a message class is published to a topic. If an unrelated class has been published to that topic
    /// before, the method returns that earlier class, so that the caller can warn. Otherwise it returns null, as it
    /// also does once the topic has had its warning.
    /// </summary>
    private Type? Add(string topic, Type type)
    {
        if (topic.StartsWith(ReservedTopics.Prefix, StringComparison.Ordinal)) return null;
        lock (_gate)
        {
            if (_topicCount < MaxTopics && _topics.TryAdd(topic, type)) _topicCount++;
            if (_topics.GetValueOrDefault(topic) is not { } known || type.IsAssignableFrom(known)) return null;
            var isDerived = type.IsAssignableTo(known);
            _topics[topic] = isDerived ? type : null;
            return isDerived ? null : known;
        }
    }
}
