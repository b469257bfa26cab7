using System.Text.Json.Serialization;

namespace FloodActors.Deployments;

/// <summary>An output line of <see cref="AgedApplication"/>. All times are monotonic timestamps.</summary>
[JsonDerivedType(typeof(CommandCompleted), nameof(CommandCompleted))]
[JsonDerivedType(typeof(JobRan), nameof(JobRan))]
[JsonDerivedType(typeof(JobPostponed), nameof(JobPostponed))]
[JsonDerivedType(typeof(NodeSnapshot), nameof(NodeSnapshot))]
internal abstract record AgedObservation;

internal sealed record CommandCompleted(AgedCommand Command, long From, long To) : AgedObservation;

internal sealed record JobRan(string Key, int Number, long At) : AgedObservation;

internal sealed record JobPostponed(string Key) : AgedObservation;

/// <summary>The data that a node held between two times.</summary>
internal sealed record NodeSnapshot(long From, long To) : AgedObservation
{
    /// <summary>The ordering key of each dead letter.</summary>
    public List<string> DeadLetters { get; init; } = [];

    public Dictionary<string, string> Map { get; init; } = [];

    public Dictionary<string, StoredCount> History { get; init; } = [];
}

/// <summary>The number of a batch's messages in a store, with and without duplicates.</summary>
internal readonly record struct StoredCount(int Total, int Distinct);
