namespace FloodActors.Deployments;

internal enum JobKind
{
    Quick,

    /// <summary>The job is slow until <see cref="ReleaseJobs"/>, so that a backlog outlasts any rollout.</summary>
    Slow,

    /// <summary>The job postpones itself until it is due and <see cref="ReleaseJobs"/> has arrived.</summary>
    Delayed,

    /// <summary>The job becomes a dead letter at its first attempt.</summary>
    Rejected,
}

/// <summary>Publishes jobs that are numbered from 0, with an ordering key that no other command uses.</summary>
internal sealed record PublishJobs(int Group, string Key, JobKind Kind, int Count, TimeSpan Delay = default)
    : NodeCommand;

/// <summary>Publishes a named batch of messages on a topic that no group consumes.</summary>
internal sealed record PublishHistory(string Batch, int Count, int TextBytes = 0) : NodeCommand;

/// <summary>Sets a key, or removes it if the value is null.</summary>
internal sealed record WriteMap(string Key, string? Value) : NodeCommand;

internal sealed record ReleaseJobs : NodeCommand;

internal sealed record TakeSnapshot : NodeCommand;
