using Akka.Event;
using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Serialises access to the state machine of a running consumer group member. The gate passes inputs to the state
/// machine one at a time, and calls its <c>Tick</c> from a timer. When the member has ended or failed, the gate closes,
/// and ignores further inputs.
/// </summary>
internal sealed class MemberGate : IAsyncDisposable
{
    private readonly GroupDefinition _definition;
    private readonly ILoggingAdapter _log;
    private readonly Timer _timer;
    private readonly TaskCompletionSource _joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _ended = new();
    private GroupRecordQueue _records = null!;
    private long _timerDueAt = long.MaxValue;
    private volatile GroupStatus? _finalStatus;

    public MemberGate(GroupDefinition definition, ILoggingAdapter log) =>
        (_definition, _log, _timer) = (definition, log, new Timer(_ => Enter(_ => _timerDueAt = long.MaxValue)));

    /// <summary>
    /// Guards the state machine, the queue of records that it wants appended to the log, and its running handler calls.
    /// </summary>
    public Lock Lock { get; } = new();

    /// <summary>The state machine, for reading. Inputs go through <see cref="Enter"/>.</summary>
    public GroupMemberStateMachine Member { get; private set; } = null!;

    /// <summary>Ends retry delays by a test's fake clock. Null unless a test has replaced the node's clock.</summary>
    public TestClockDelays? TestDelays { get; init; }

    public Task Joined => _joined.Task;

    /// <summary>Completes when the member has left the group, or has failed.</summary>
    public Task Stopped => _stopped.Task;

    /// <summary>Is cancelled when the gate is disposed of, which ends the member's background loops.</summary>
    public CancellationToken Ended => _ended.Token;

    public bool IsClosed => _finalStatus is not null;

    public GroupStatus Status
    {
        get
        {
            lock (Lock) return _finalStatus ?? Member.Status;
        }
    }

    /// <summary>
    /// Sets the state machine and its record queue. They cannot be constructor parameters, because the state machine is
    /// built with a <see cref="GroupDriver"/>, which in turn is built with this gate.
    /// </summary>
    public void Open(GroupMemberStateMachine member, GroupRecordQueue records) =>
        (Member, _records) = (member, records);

    /// <summary>
    /// Passes an input to the member's state machine under the lock. Then appends the records that the state machine
    /// has produced to the log, and sets the timer for the next tick. Does nothing once the gate has closed.
    /// </summary>
    public void Enter(Action<GroupMemberStateMachine>? input)
    {
        lock (Lock)
        {
            if (IsClosed) return;
            try
            {
                var now = Environment.TickCount64;
                Member.Advance(now);
                input?.Invoke(Member);
                TestDelays?.Expedite(Member);
                Member.Tick();
                _records.Send();
                if (Member.HasJoined) _joined.TrySetResult();
                if (Member.IsStopped) _stopped.TrySetResult();
                var delay = _records.HasUnsent ? GroupRecordQueue.PollMs : Member.NextTickInMs;
                if (now + delay >= _timerDueAt) return;
                _timerDueAt = now + delay;
                _timer.Change(delay, Timeout.Infinite);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                Fail(e);
            }
        }
    }

    /// <summary>Passes the result of an append to the state machine.</summary>
    public async Task EnterAfterAsync(
        Task<AppendResult> appending, Action<GroupMemberStateMachine, AppendResult> input)
    {
        // Always yield, so that an append that completes synchronously does not re-enter the state machine that
        // requested it.
        var result = await appending.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        Enter(member => input(member, result));
    }

    /// <summary>
    /// Observes a background task. An unexpected exception stops the member, so that others take over.
    /// </summary>
    public async Task Guard(Task task)
    {
        try
        {
            await task.ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The member or the flood has ended.
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            lock (Lock) Fail(e);
        }
    }

    /// <summary>Stops the member after an internal error. The caller holds the lock.</summary>
    public void Fail(Exception error)
    {
        if (IsClosed) return;
        _log.Error(error, "This member has stopped because of an internal error; the other members take over its work");
        _finalStatus = GroupStatusReporter.AfterInternalError(_definition, error);
        _records.Clear();
        _stopped.TrySetResult();
    }

    /// <summary>Ignores all further inputs. The caller holds the lock.</summary>
    public void Close() => _finalStatus ??= Member.Status with { State = GroupState.Stopped, Problems = [] };

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync().ConfigureAwait(false);
        await _timer.DisposeAsync().ConfigureAwait(false);
    }
}
