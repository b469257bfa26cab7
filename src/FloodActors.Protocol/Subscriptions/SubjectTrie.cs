namespace FloodActors.Subscriptions;

/// <summary>
/// Finds the wildcard patterns that match a topic, like the sublist of NATS. Each level of the trie is one
/// dot-separated word, so patterns that do not match are not visited.
/// </summary>
internal sealed class SubjectTrie
{
    private readonly Dictionary<byte[], SubjectTrie> _children = new(Utf8NameComparer.Comparer);
    private SubscribedTopic? _pattern; // the pattern that ends at this node

    /// <summary>Adds a pattern, or removes it if <paramref name="value"/> is null.</summary>
    public void Set(ReadOnlySpan<byte> pattern, SubscribedTopic? value)
    {
        var word = SplitFirst(pattern, out var rest, out var isLast);
        var children = _children.GetAlternateLookup<ReadOnlySpan<byte>>();
        if (!children.TryGetValue(word, out var child)) children[word] = child = new SubjectTrie();
        if (isLast) child._pattern = value;
        else child.Set(rest, value);
        if (child is { _pattern: null, _children.Count: 0 }) children.Remove(word);
    }

    /// <summary>Returns true if any pattern matches a message's topic. Reserved topics match no pattern.</summary>
    /// <param name="header">The message's header.</param>
    /// <param name="into">Receives the matching patterns, or null.</param>
    public bool Match(ReadOnlySpan<byte> header, List<SubscribedTopic>? into) =>
        _children.Count > 0 && MessageHeader.TopicOf(header) is { IsEmpty: false } topic && !ReservedTopics.Has(header)
        && MatchWords(topic, into);

    /// <summary>Returns true if any pattern matches a topic's name, and collects those patterns.</summary>
    public bool MatchWords(ReadOnlySpan<byte> words, List<SubscribedTopic>? into)
    {
        var word = SplitFirst(words, out var rest, out var isLast);
        var isMatch = Collect(Child(">"u8), into) | Descend(Child("*"u8), rest, isLast, into);
        // The topic's own word may look like a wildcard, whose patterns have already been collected.
        if (word.SequenceEqual("*"u8) || (isLast && word.SequenceEqual(">"u8))) return isMatch;
        return isMatch | Descend(Child(word), rest, isLast, into);
    }

    private SubjectTrie? Child(ReadOnlySpan<byte> word) =>
        _children.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(word, out var child) ? child : null;

    private static bool Descend(
        SubjectTrie? child, ReadOnlySpan<byte> rest, bool isLast, List<SubscribedTopic>? into) =>
        isLast ? Collect(child, into) : child is not null && child.MatchWords(rest, into);

    private static bool Collect(SubjectTrie? node, List<SubscribedTopic>? into)
    {
        if (node?._pattern is not { } pattern) return false;
        into?.Add(pattern);
        return true;
    }

    private static ReadOnlySpan<byte> SplitFirst(ReadOnlySpan<byte> words, out ReadOnlySpan<byte> rest, out bool isLast)
    {
        var dot = words.IndexOf((byte)'.');
        isLast = dot < 0;
        rest = words[(dot + 1)..];
        return isLast ? words : words[..dot];
    }
}
