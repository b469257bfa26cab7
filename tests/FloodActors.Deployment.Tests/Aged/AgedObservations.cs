namespace FloodActors.Deployments;

internal sealed record JobRan(string Key, int Number, long At) : Observation;

internal sealed record JobPostponed(string Key) : Observation;

/// <summary>The data that a node held between two times.</summary>
internal sealed record NodeSnapshot(long From, long To) : Observation
{
    /// <summary>The ordering key of each dead letter.</summary>
    public List<string> DeadLetters { get; init; } = [];

    public Dictionary<string, string> Map { get; init; } = [];

    public Dictionary<string, StoredCount> History { get; init; } = [];
}

/// <summary>The number of a batch's messages in a store, with and without duplicates.</summary>
internal readonly record struct StoredCount(int Total, int Distinct);
