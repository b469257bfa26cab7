namespace FloodActors.Deployments;

/// <summary>Announces a <see cref="Change"/>, because a kill can prevent the report of its completion.</summary>
internal sealed record ChangeStarted(NodeCommand Command, long At) : Observation;

/// <summary>The start of a call of a group's or the subscriber's handler. The wall clock gives its lateness.</summary>
internal sealed record ReminderReceived(string Receiver, Reminder Reminder, long At, TimeSpan Lateness) : Observation;

/// <summary>The nodes that a pause named as unconfirmed.</summary>
internal sealed record MembersUnconfirmed(IReadOnlyList<string> Nodes, long At) : Observation;

/// <summary>The published reminders in a node's store, and whether the node runs the scheduler.</summary>
internal sealed record JobSnapshot(List<Reminder> Stored, bool RunsScheduler = false) : Observation;
