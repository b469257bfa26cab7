namespace FloodActors.Groups;

/// <summary>
/// Cancels a group member's running handler calls when they time out, or when the member's quorum lease (its
/// time-limited permission to work, granted by a majority of nodes) expires. One dedicated thread checks all members. A
/// member's own timer runs on the thread pool, so it would cancel the calls too late if the application starved that
/// pool.
/// </summary>
/// <param name="gate">Gives access to the member that this instance supervises.</param>
/// <param name="running">The member's running calls.</param>
internal sealed class CallSupervisor(MemberGate gate, IReadOnlyCollection<MessageHandlerInvocation> running)
{
    /// <summary>The interval is well below the second by which a voter's wait exceeds a lease.</summary>
    private const int SupervisionIntervalMs = 250;

    /// <summary>The members that await their next check. The thread ends when it finds none.</summary>
    private static readonly List<CallSupervisor> Supervised = [];

    private static bool s_hasSupervisor;
    private bool _isSupervised;

    private static void SuperviseAll()
    {
        while (true)
        {
            Thread.Sleep(SupervisionIntervalMs);
            CallSupervisor[] due;
            lock (Supervised)
            {
                s_hasSupervisor = Supervised.Count > 0;
                if (!s_hasSupervisor) return;
                due = [.. Supervised];
                Supervised.Clear();
            }
            // Wait for a locked member on another thread, because application code may block while it holds the lock.
            foreach (var member in due)
                if (!member.TrySupervise(0))
                    HandlerThreadPool.Cancellations.Post(() => member.TrySupervise(Timeout.Infinite));
        }
    }

    /// <summary>Schedules the next check, unless one is pending. The caller holds the member's lock.</summary>
    public void RequestSupervision()
    {
        if (_isSupervised) return;
        _isSupervised = true;
        lock (Supervised)
        {
            Supervised.Add(this);
            if (!s_hasSupervisor)
                new Thread(SuperviseAll) { IsBackground = true, Name = "flood group supervisor" }.UnsafeStart();
            s_hasSupervisor = true;
        }
    }

    /// <summary>Checks the running calls. Returns false if the member's lock was not free in time.</summary>
    private bool TrySupervise(int lockTimeoutMs)
    {
        if (!gate.Lock.TryEnter(lockTimeoutMs)) return false;
        try
        {
            _isSupervised = false;
            if (running.Count == 0 || gate.IsClosed) return true;
            gate.Member.SuperviseCalls(Environment.TickCount64);
            RequestSupervision();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            gate.Fail(e);
        }
        finally
        {
            gate.Lock.Exit();
        }
        return true;
    }
}
