using System.Text.Json.Serialization;

namespace FloodActors.Deployments;

/// <summary>An output line of a node of a <see cref="CommandRunner"/>. All times are monotonic timestamps.</summary>
[JsonDerivedType(typeof(CommandCompleted), nameof(CommandCompleted))]
[JsonDerivedType(typeof(JobRan), nameof(JobRan))]
[JsonDerivedType(typeof(JobPostponed), nameof(JobPostponed))]
[JsonDerivedType(typeof(NodeSnapshot), nameof(NodeSnapshot))]
[JsonDerivedType(typeof(ChangeStarted), nameof(ChangeStarted))]
[JsonDerivedType(typeof(ReminderReceived), nameof(ReminderReceived))]
[JsonDerivedType(typeof(MembersUnconfirmed), nameof(MembersUnconfirmed))]
[JsonDerivedType(typeof(JobSnapshot), nameof(JobSnapshot))]
internal abstract record Observation;

internal sealed record CommandCompleted(NodeCommand Command, long From, long To) : Observation;
