using Akka.Dispatch;

namespace FloodActors.Actors;

/// <summary>
/// A cached thread pool for work that is likely to block. Work never waits for other work: it gets an idle thread or a
/// new one.
/// </summary>
internal static class DedicatedThreads
{
    private const int IdleTimeoutMs = 1000;

    private static readonly Queue<IRunnable> Work = new();
    private static int s_idle; // threads that will look for work before they block or exit

    /// <summary>Starts the work. Returns false if no thread can be started, as under a container's limit.</summary>
    public static bool TryRun(IRunnable run)
    {
        lock (Work)
        {
            if (s_idle == Work.Count && !TryStartThread()) return false;
            Work.Enqueue(run);
            Monitor.Pulse(Work);
            return true;
        }
    }

    private static bool TryStartThread()
    {
        try
        {
            new Thread(Serve) { IsBackground = true, Name = "flood callback" }.UnsafeStart();
            s_idle++;
            return true;
        }
        catch (Exception e) when (e is ThreadStartException or OutOfMemoryException)
        {
            return false;
        }
    }

    private static void Serve()
    {
        var context = new ThreadContextReset();
        while (TryRunNext()) context.Restore();
    }

    private static bool TryRunNext()
    {
        IRunnable? run;
        lock (Work)
        {
            var isPulsed = true;
            while (Work.Count == 0 && isPulsed) isPulsed = Monitor.Wait(Work, IdleTimeoutMs);
            s_idle--;
            if (!Work.TryDequeue(out run)) return false;
        }
        run.Run();
        lock (Work) s_idle++;
        return true;
    }
}
