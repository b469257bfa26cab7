namespace FloodActors.Groups.Records;

/// <summary>Identifies a consumer group or singleton task, and holds what all its members must agree on.</summary>
internal sealed class GroupDefinition
{
    private const string StandbySuffix = "\n$standby";

    /// <summary>Creates a definition.</summary>
    /// <param name="topic">The topic; null for a singleton task.</param>
    /// <param name="name">The name of the group or task.</param>
    /// <param name="keyVersion">The version of the ordering key function.</param>
    /// <param name="voters">The node names of the quorum; empty for no quorum.</param>
    public GroupDefinition(string? topic, string name, string keyVersion, IReadOnlyCollection<string> voters)
    {
        (Topic, Name, Id) = (topic, name, IdOf(topic, name));
        KeyHash = ConsumerGroupKeyFormat.Hash(topic, name);
        Voters = [.. voters.Distinct().Order(StringComparer.Ordinal)];
        Rule = Voters.Count == 0 ? keyVersion : $"{keyVersion}\n{string.Join('\n', Voters)}";
    }

    public string? Topic { get; }

    public string Name { get; }

    /// <summary>
    /// The topic and name combined, which identify the group in log records and presence advertisements.
    /// </summary>
    public string Id { get; }

    /// <summary>Identifies the group in keys and relocations.</summary>
    public string KeyHash { get; }

    public IReadOnlyList<string> Voters { get; }

    /// <summary>
    /// The ordering key version and the voters, combined into one string. Only members with the same string share the
    /// partitions.
    /// </summary>
    public string Rule { get; }

    /// <summary>
    /// A variant of <see cref="Rule"/> that a member advertises in order to give up its partitions (standby).
    /// The others assign no partitions to a member that advertises a different string. The member
    /// stays reachable and keeps its vote in the quorum.
    /// </summary>
    public string StandbyRule => Rule + StandbySuffix;

    public bool IsSingleton => Topic is null;

    public static string IdOf(string? topic, string name) => $"{topic ?? "$task"}/{name}";

    public static bool IsStandbyRule(string rule) => rule.EndsWith(StandbySuffix, StringComparison.Ordinal);
}
