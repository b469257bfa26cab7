using System.Collections.Concurrent;

namespace FloodActors.Subscriptions;

/// <summary>
/// The topics whose messages a consumer group or a durable subscription awaits, so that a publish must reach the disk.
/// Only the node changes the set, but publishers read it on their own threads.
/// </summary>
internal sealed class AwaitedTopics
{
    private readonly HashSet<(string Name, string? Topic)> _readers = [];
    private readonly ConcurrentDictionary<string, int> _counts = new();

    // By name. The store keeps no pattern, so a subscription matches every topic until it has started in this run.
    private readonly Dictionary<string, SubjectTrie?> _patterns = [];
    private volatile SubjectTrie?[] _allPatterns = [];

    public bool Contains(string topic, ReadOnlySpan<byte> header)
    {
        foreach (var pattern in _allPatterns)
            if (pattern?.Match(header, into: null) != false) return true;
        return _counts.ContainsKey(topic);
    }

    /// <param name="reader">The name and the topic of an offset.</param>
    /// <param name="pattern">The pattern of a subscription without a single topic; null for all topics.</param>
    public void Add((string Name, string? Topic) reader, byte[]? pattern = null)
    {
        if (reader.Topic is { } topic)
        {
            if (_readers.Add(reader)) _counts[topic] = _counts.GetValueOrDefault(topic) + 1;
            return;
        }
        var trie = _patterns[reader.Name] = pattern is null ? null : new SubjectTrie();
        trie?.Set(pattern, new SubscribedTopic(reader.Name, isPattern: false));
        _allPatterns = [.. _patterns.Values];
    }

    public void Remove((string Name, string? Topic) reader)
    {
        if (reader.Topic is null)
        {
            _patterns.Remove(reader.Name);
            _allPatterns = [.. _patterns.Values];
        }
        else if (_readers.Remove(reader) && --_counts[reader.Topic] == 0)
        {
            _counts.TryRemove(reader.Topic, out _);
        }
    }
}
