using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace FloodActors.Remoting.Sockets.Linux;

/// <summary>
/// A leader/followers thread pool on epoll. The thread that receives a socket event also handles the event, and usually
/// runs the receiving actors. .NET would hand the event to its thread pool, and that wake-up costs more than processing
/// a message.
/// </summary>
/// <remarks>
/// For each event, Linux wakes the thread that started waiting most recently. The other threads stand by, so a busy
/// thread delays no events. If all threads are busy or blocked by application code, another thread is started. Without
/// sockets, the threads exit and release the thread-local state of Akka and the application. <para>.NET can also run
/// continuations on its polling thread (DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS). That uses about as much CPU, but
/// measured 1.3 to 3 times the latency and affects the whole process.</para>
/// </remarks>
internal sealed class SocketPoller
{
    /// <summary>How long all threads may make no progress before another thread is started.</summary>
    private static readonly TimeSpan s_starvationTimeout = TimeSpan.FromMilliseconds(250);

    private static readonly Lock s_gate = new();
    private static SocketPoller? s_shared;

    [ThreadStatic] private static bool s_isPollerThread;

    private readonly int _usualThreadCount = Math.Clamp(Environment.ProcessorCount, 2, 16);
    private readonly Epoll _epoll = new();
    private readonly ConcurrentDictionary<int, Action<EpollEvents>> _sockets = new();
    private readonly Timer _check;
    private readonly Action<Thread> _start;
    private readonly TimeSpan _idle;
    private int _lastId;
    private int _threads;
    private int _waiting; // threads in epoll_wait
    private long _returns; // progress counter: completed iterations of all threads
    private long _returnsSeen;
    private int _isCheckExpected;

    /// <summary>Creates a poller.</summary>
    /// <param name="start">Starts a thread.</param>
    /// <param name="idle">The idle time after which a surplus thread exits.</param>
    internal SocketPoller(Action<Thread> start, TimeSpan idle)
    {
        (_start, _idle) = (start, idle);
        _check = new Timer(
            static poller => ((SocketPoller)poller!).CheckStarvation(), this, Timeout.Infinite, Timeout.Infinite);
    }

    /// <summary>The process-wide poller. Creation fails at the file descriptor limit and can be retried.</summary>
    /// <exception cref="IOException">The epoll instance cannot be created.</exception>
    public static SocketPoller Shared
    {
        get
        {
            // Surplus threads exit after 20 idle seconds, as in .NET's thread pool.
            lock (s_gate)
                return s_shared ??= new SocketPoller(static thread => thread.UnsafeStart(), TimeSpan.FromSeconds(20));
        }
    }

    /// <summary>Whether the current thread is a poller thread.</summary>
    public static bool IsPollerThread => s_isPollerThread;

    /// <summary>Registers a callback for a socket's events. Callbacks may run concurrently.</summary>
    /// <returns>The id for <see cref="Remove"/> or <see cref="Forget"/>.</returns>
    public int Add(Socket socket, Action<EpollEvents> onEvents)
    {
        int id;
        do id = Interlocked.Increment(ref _lastId);
        while (!_sockets.TryAdd(id, onEvents));
        try
        {
            _epoll.Add(socket.SafeHandle, id);
        }
        catch
        {
            Forget(id);
            throw;
        }
        if (Volatile.Read(ref _waiting) == 0) EnsureWaitingThread();
        return id;
    }

    /// <summary>Unregisters a socket that stays open.</summary>
    public void Remove(Socket socket, int id)
    {
        Forget(id);
        _epoll.Remove(socket.SafeHandle);
    }

    /// <summary>Removes the callback of a closed socket.</summary>
    public void Forget(int id) => _sockets.TryRemove(id, out _);

    private bool TryStartThread()
    {
        Interlocked.Increment(ref _threads);
        try
        {
            _start(new Thread(Run) { IsBackground = true, Name = "flood sockets" });
            return true;
        }
        catch (Exception e) when (e is ThreadStartException or OutOfMemoryException)
        {
            // A container may limit the number of threads. Like .NET's pool, continue with the existing threads and
            // retry later.
            Interlocked.Decrement(ref _threads);
            return false;
        }
    }

    private void Run()
    {
        s_isPollerThread = true;
        while (Serve() || IsNeeded())
        {
        }
        Interlocked.Decrement(ref _threads);
    }

    /// <summary>
    /// Waits for one event and handles it. Not inlined, so that the callback is not kept alive during the next wait.
    /// </summary>
    /// <returns>False if no event arrived.</returns>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool Serve()
    {
        Interlocked.Increment(ref _waiting);
        var hasEvent = _epoll.Wait(_idle, out var id, out var events);
        if (Interlocked.Decrement(ref _waiting) == 0 && hasEvent) EnsureWaitingThread();
        if (hasEvent && _sockets.TryGetValue(id, out var onEvents)) onEvents(events);
        Volatile.Write(ref _returns, _returns + 1);
        return hasEvent;
    }

    /// <summary>
    /// Makes sure that some thread returns to waiting for socket events. Starts a new thread if there are fewer than
    /// the usual number; otherwise schedules a check for blocked threads.
    /// </summary>
    private void EnsureWaitingThread()
    {
        if (Volatile.Read(ref _threads) < _usualThreadCount && TryStartThread()) return;
        if (Interlocked.Exchange(ref _isCheckExpected, 1) != 0) return;
        _returnsSeen = Volatile.Read(ref _returns);
        _check.Change(s_starvationTimeout, Timeout.InfiniteTimeSpan);
    }

    private void CheckStarvation()
    {
        var isStuck = Volatile.Read(ref _returns) == _returnsSeen;
        Interlocked.Exchange(ref _isCheckExpected, 0);
        if (Volatile.Read(ref _waiting) > 0) return;
        if (!isStuck || !TryStartThread()) EnsureWaitingThread();
    }

    /// <summary>
    /// True if an idle thread must keep running instead of exiting. Even a surplus thread stays if no other thread is
    /// waiting for events, because the others may be blocked forever.
    /// </summary>
    private bool IsNeeded() =>
        !_sockets.IsEmpty && (Volatile.Read(ref _threads) <= _usualThreadCount || Volatile.Read(ref _waiting) == 0);
}
