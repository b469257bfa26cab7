using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using FloodActors.Remoting.Sockets.Linux;

namespace FloodActors.Tests.Sockets;

/// <summary>The poller starts enough threads, and stops the threads that it does not need.</summary>
public sealed class SocketPollerThreadTests : IDisposable
{
    private readonly ConcurrentQueue<Thread> _threads = [];
    private readonly ManualResetEventSlim _release = new();
    private readonly List<Socket> _open = [];
    private readonly List<Socket> _others = []; // the remote ends
    private int _events;

    public void Dispose()
    {
        _release.Set();
        foreach (var socket in _open.Concat(_others)) socket.Dispose();
    }

    [LinuxFact]
    public async Task Threads_exit_without_sockets_and_restart_with_the_next_socket()
    {
        var poller = new SocketPoller(Start, idle: TimeSpan.FromMilliseconds(1));
        for (var round = 1; round <= 3; round++)
        {
            var socket = Connected();
            var id = poller.Add(socket, _ => Interlocked.Increment(ref _events));
            await Eventually.Holds(() => Volatile.Read(ref _events) >= round, "the socket is reported writable");
            poller.Remove(socket, id);
            await Eventually.Holds(() => _threads.All(thread => !thread.IsAlive), "all threads have ended");
            Volatile.Write(ref _events, round);
        }
    }

    [LinuxFact]
    public async Task Poller_starts_extra_threads_to_serve_sockets_while_callbacks_block_its_threads()
    {
        var poller = new SocketPoller(Start, idle: TimeSpan.FromMilliseconds(1));
        await Block(poller, 3 * Math.Max(2, Environment.ProcessorCount));
    }

    /// <summary>
    /// Starting a poller thread can fail, for example in a container that limits the number of threads.
    /// </summary>
    [LinuxFact]
    public async Task Failed_thread_start_is_retried()
    {
        var tries = 0;
        var poller = new SocketPoller(
            thread =>
            {
                if (Interlocked.Increment(ref tries) % 3 != 0) throw new OutOfMemoryException("no more threads");
                Start(thread);
            },
            idle: TimeSpan.FromSeconds(20));
        await Block(poller, 3);
    }

    /// <summary>Asserts that every socket is served although each callback blocks its thread.</summary>
    private async Task Block(SocketPoller poller, int count)
    {
        for (var i = 0; i < count; i++)
        {
            poller.Add(Connected(), events =>
            {
                if ((events & EpollEvents.Readable) == 0) return;
                Interlocked.Increment(ref _events);
                _release.Wait();
            });
        }
        for (var i = 1; i <= count; i++)
        {
            _others[i - 1].Send([1]);
            await Eventually.Holds(() => Volatile.Read(ref _events) == i, $"socket {i} is served");
            await Eventually.Holds(() => _threads.Count > i, "another thread waits");
        }
    }

    private void Start(Thread thread)
    {
        thread.Start();
        _threads.Enqueue(thread);
    }

    private Socket Connected()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(listener.LocalEndpoint);
        _open.Add(socket);
        _others.Add(listener.AcceptSocket());
        return socket;
    }
}
