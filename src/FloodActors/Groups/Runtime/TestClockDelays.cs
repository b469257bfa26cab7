namespace FloodActors.Groups;

/// <summary>
/// Makes the retry delays that handlers request with <see cref="RetryAfterException"/> follow a test's fake clock. A
/// member measures delays in real time, so this class ends a delay early once the fake clock has reached its end. The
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
