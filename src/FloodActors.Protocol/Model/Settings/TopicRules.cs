using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;

namespace FloodActors;

/// <summary>
/// The parsed rules of <c>flood.topics</c>, such as <c>"sessions.*: keys = 5000, may-repeat"</c>. For each option, the
/// first matching rule that sets it applies.
/// </summary>
internal sealed class TopicRules
{
    /// <summary>
    /// The maximum number of topics whose matching rules are cached. The cache must be bounded, because peers choose
    /// the topic names.
    /// </summary>
    internal const int MaxCachedTopics = 10_000;

    private static readonly ConditionalWeakTable<FloodSettings, TopicRules> s_read = [];

    private readonly List<TopicRule> _rules;
    private readonly ConcurrentDictionary<byte[], ResolvedTopicOptions> _cache = new(Utf8NameComparer.Comparer);
    private readonly bool _limitsKeys;
    private int _count; // entries in _cache

    public TopicRules(List<TopicRule> rules)
    {
        _rules = rules;
        _limitsKeys = rules.Exists(rule => rule.Keys is not null);
        HasUnstoredTopics = rules.Exists(rule => rule.IsStored == false);
        BufferRules = rules.FindAll(rule => (rule.Capacity ?? rule.CapacityBytes) is not null);
        Limits =
        [
            .. rules.Where(rule => rule.KeepFor is not null)
                .Select(rule => new RetentionLimit(rule, RetentionUnit.Ticks, rule.KeepFor!.Value)),
            .. rules.Where(rule => rule.KeepBytes is not null)
                .Select(rule => new RetentionLimit(rule, RetentionUnit.Bytes, rule.KeepBytes!.Value)),
            .. rules.Where(rule => rule.KeepCount is not null)
                .Select(rule => new RetentionLimit(rule, RetentionUnit.Messages, rule.KeepCount!.Value)),
        ];
    }

    /// <summary>The empty rule set.</summary>
    public static TopicRules None { get; } = new([]);

    public bool IsEmpty => _rules.Count == 0;

    /// <summary>True if any rule disables storage.</summary>
    public bool HasUnstoredTopics { get; }

    /// <summary>The rules that set the option <c>store</c>.</summary>
    public IEnumerable<TopicRule> StoreRules => _rules.Where(rule => rule.IsStored is not null);

    /// <summary>The per-topic retention limits of the store.</summary>
    public IReadOnlyList<RetentionLimit> Limits { get; }

    /// <summary>The rules that give their topics a separate in-memory buffer.</summary>
    public IReadOnlyList<TopicRule> BufferRules { get; }

    /// <exception cref="FloodConfigurationException">
    /// A rule is invalid or exceeds the store-wide retention limits.
    /// </exception>
    public static TopicRules Of(FloodSettings settings) =>
        settings.Topics.Count == 0 ? None : s_read.GetValue(settings, static settings =>
        {
            var rules = new TopicRules([.. settings.Topics.Select(TopicRule.Read)]);
            foreach (var limit in rules.Limits) limit.Check(settings);
            return rules;
        });

    /// <summary>Returns the maximum number of keys with a value in a topic.</summary>
    /// <param name="topic">The topic name in UTF-8.</param>
    public int MaxKeysOf(ReadOnlySpan<byte> topic) => _limitsKeys ? Resolve(topic).MaxKeys : int.MaxValue;

    /// <summary>True if every append to the topic is a new message, even if its value repeats.</summary>
    public bool MayRepeat(string topic) =>
        _rules.Find(rule => rule.MayRepeat is not null && rule.Matches(topic))?.MayRepeat ?? false;

    /// <summary>True if a message or keyed value belongs to a topic that is not stored.</summary>
    /// <param name="header">The message's header.</param>
    public bool IsUnstored(ReadOnlySpan<byte> header) => HasUnstoredTopics && !IsStored(MessageHeader.TopicOf(header));

    /// <summary>
    /// Explains why a topic is not stored and what to change, or returns null if the topic can be stored.
    /// </summary>
    public string? WhyNotStored(string topic)
    {
        if (DisablingRuleOf(topic) is not { } rule) return null;
        return $"the topic '{topic}' is not stored, since flood.topics has the line '{rule.Line}': remove "
            + $"'store = off' from that line, or add the line '{topic}: store = on' before it";
    }

    /// <summary>Returns the rule that turns off the storage of a topic, or null if the topic is stored.</summary>
    public TopicRule? DisablingRuleOf(string topic) => !HasUnstoredTopics || IsStored(Encoding.UTF8.GetBytes(topic))
        ? null : _rules.Find(rule => rule.IsStored is not null && rule.Matches(topic));

    /// <summary>Returns the indexes of the <see cref="Limits"/> that apply to a topic, at most one per unit.</summary>
    /// <param name="topic">The topic name in UTF-8; empty for messages without a topic.</param>
    public IReadOnlyList<int> LimitsOf(ReadOnlySpan<byte> topic) =>
        Limits.Count == 0 || topic.IsEmpty ? [] : Resolve(topic).Limits;

    /// <summary>Returns the index in <see cref="BufferRules"/> of the topic's buffer rule, or null.</summary>
    /// <param name="topic">The topic name in UTF-8; empty for messages without a topic.</param>
    public int? BufferIndexOf(ReadOnlySpan<byte> topic) =>
        BufferRules.Count == 0 || topic.IsEmpty ? null : Resolve(topic).BufferIndex;

    private bool IsStored(ReadOnlySpan<byte> topic) => topic.IsEmpty || Resolve(topic).IsStored;

    private ResolvedTopicOptions Resolve(ReadOnlySpan<byte> topic)
    {
        var known = _cache.GetAlternateLookup<ReadOnlySpan<byte>>();
        return known.TryGetValue(topic, out var stored) ? stored : known[topic] = Match(Encoding.UTF8.GetString(topic));
    }

    /// <summary>Evaluates all rules for a topic, and makes room for the result in the cache.</summary>
    private ResolvedTopicOptions Match(string name)
    {
        var stored = new ResolvedTopicOptions(
            _rules.Find(rule => rule.IsStored is not null && rule.Matches(name))?.IsStored ?? true,
            [
                .. Limits.Index().Where(limit => limit.Item.Rule.Matches(name))
                    .DistinctBy(limit => limit.Item.Unit).Select(limit => limit.Index),
            ],
            BufferRules.Index().Where(room => room.Item.Matches(name)).Select(room => (int?)room.Index)
                .FirstOrDefault(),
            _rules.Find(rule => rule.Keys is not null && rule.Matches(name))?.Keys ?? int.MaxValue);
        if (Interlocked.Increment(ref _count) > MaxCachedTopics)
        {
            _cache.Clear();
            _count = 0;
        }
        return stored;
    }

    private sealed record ResolvedTopicOptions(bool IsStored, int[] Limits, int? BufferIndex, int MaxKeys);
}
