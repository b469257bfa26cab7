namespace FloodActors.Together.Groups;

/// <summary>
/// Ends a retry delay that a handler has requested as soon as a test has advanced its clock to the delay's end. The
/// member's lock guards the class.
/// </summary>
internal sealed class TestClockDelays(TimeProvider clock)
{
    private readonly PriorityQueue<(WorkItem Item, long RetryAt), DateTimeOffset> _delayed = new();

    public DateTimeOffset Now => clock.GetUtcNow();

    public void Add(WorkItem item, DateTimeOffset dueAt) => _delayed.Enqueue((item, item.RetryAt), dueAt);

    public void Expedite(GroupMemberStateMachine member)
    {
        while (_delayed.TryPeek(out var delayed, out var dueAt) && dueAt <= Now)
        {
            _delayed.Dequeue();
            member.Postponed.Expedite(delayed.Item, delayed.RetryAt);
        }
    }
}
