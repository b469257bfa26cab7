using FloodActors.Jobs;

namespace FloodActors.Hosting.Admin;

/// <summary>The body of a request that changes something. Each route accepts only its own fields.</summary>
internal sealed record ActionJson(
    string? Group = null, string? Subscription = null, string? Topic = null, string? Duration = null,
    string? Job = null, string? Id = null, IReadOnlyList<string>? Ids = null, string? Find = null,
    string? Cause = null, bool? All = null);

/// <remarks><c>Unsupported</c> is always empty. The previous release's clients fail without it.</remarks>
internal sealed record PauseResultJson(
    IReadOnlyList<GroupJson> Groups, IReadOnlyList<string> Unsupported, IReadOnlyList<string> Unconfirmed);

internal sealed record CancelledJson(bool Cancelled);

internal sealed record TriggeredJson(string? DueAt, string Id);

/// <remarks>
/// The result of a command that cancels or retries a job. If the command has changed nothing, the HTTP API answers with
/// an error status. Every error response must have a <c>Reason</c>, so <c>Reason</c> then repeats <c>Description</c>.
/// Otherwise <c>Reason</c> is null.
/// </remarks>
internal sealed record JobCommandJson(
    JobCommandOutcome Outcome, string Description, string? Group, JobState? State, IReadOnlyList<string> Unconfirmed,
    string? Reason);

internal sealed record DeadLetterChangeJson(int Count, int? Unsearched);

/// <summary>The result of posting a message: either its id, or the kind of rejection and its reason.</summary>
internal sealed record AppendResultJson(
    string? Id = null, bool? New = null, string? Rejected = null, string? Reason = null);
