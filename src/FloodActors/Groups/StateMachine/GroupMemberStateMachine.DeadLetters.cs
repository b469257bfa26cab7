namespace FloodActors.Groups;

/// <content>The progress of the retries and of the replication of dead letters.</content>
internal sealed partial class GroupMemberStateMachine
{
    /// <summary>Whether a retry of a dead letter has been requested, and has not finished.</summary>
    public bool IsRetryingDeadLetter(MessageId id) => _deadLetters.RequestsFor(id).Length > 0;

    /// <summary>Called when a limit has kept the driver from replicating a dead letter.</summary>
    public void OnDeadLetterReplicationRefused(MessageId id) => _deadLetters.OnReplicationRefused(id);
}
