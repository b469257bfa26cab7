namespace FloodActors.Together.Groups;

/// <content>
/// Supervises the running calls of all members on one dedicated thread. The members' timers and inputs use the thread
/// pool, so an application that starves the pool would otherwise keep its calls running without a lease.
/// </content>
internal sealed partial class GroupRunner
{
    /// <summary>The interval is well below the second by which a voter's wait exceeds a lease.</summary>
    private const int SupervisionIntervalMs = 250;

    /// <summary>The members that await their next check. The thread ends when it finds none.</summary>
    private static readonly List<GroupRunner> Supervised = [];

    private static bool s_hasSupervisor;
    private bool _isSupervised;

    private static void SuperviseAll()
    {
        while (true)
        {
            Thread.Sleep(SupervisionIntervalMs);
            GroupRunner[] due;
            lock (Supervised)
            {
                s_hasSupervisor = Supervised.Count > 0;
                if (!s_hasSupervisor) return;
                due = [.. Supervised];
                Supervised.Clear();
            }
            // Wait for a locked member on another thread, because application code may block while it holds the lock.
            foreach (var runner in due)
                if (!runner.TrySupervise(0)) Cancellations.Post(() => runner.TrySupervise(Timeout.Infinite));
        }
    }

    /// <summary>Schedules the next check, unless one is pending. The caller holds the runner's lock.</summary>
    private void RequestSupervision()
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

    /// <summary>Checks the running calls. Returns false if the runner's lock was not free in time.</summary>
    private bool TrySupervise(int lockTimeoutMs)
    {
        if (!_gate.TryEnter(lockTimeoutMs)) return false;
        try
        {
            _isSupervised = false;
            if (_running.Count == 0 || _finalStatus is not null) return true;
            _member.SuperviseCalls(Environment.TickCount64);
            RequestSupervision();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Fail(e);
        }
        finally
        {
            _gate.Exit();
        }
        return true;
    }
}
