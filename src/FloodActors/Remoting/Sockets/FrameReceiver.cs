using System.Runtime.CompilerServices;
using Akka.Dispatch;
using FloodActors.Actors;
using FloodActors.Remoting.Sockets.Linux;

namespace FloodActors.Remoting.Sockets;

/// <summary>
/// Reads frames from one connection and delivers them sequentially.
/// <para>
/// The actors that receive the frames run on the reading thread, which saves a thread switch. The next read is started
/// before they run, so a slow actor does not block the connection.
/// </para>
/// </summary>
/// <param name="stream">The connection.</param>
/// <param name="frames">Splits the stream into frames.</param>
/// <param name="received">Receives each frame.</param>
internal sealed class FrameReceiver(Stream stream, FrameReader frames, Action<ReadOnlyMemory<byte>> received)
    : IRunnable
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Action? _onReadCompleted;
    private ConfiguredValueTaskAwaitable<int>.ConfiguredValueTaskAwaiter _read;

    /// <summary>
    /// Starts reading. The task completes after the last frame when the remote side closes, and fails if the connection
    /// breaks.
    /// </summary>
    public Task Run()
    {
        _onReadCompleted = Execute;
        try
        {
            Read();
        }
        catch (Exception e)
        {
            _ended.SetException(e);
        }
        return _ended.Task;
    }

    /// <summary>Handles a completed read.</summary>
    public void Execute()
    {
        // Run the receiving actors here only on a poller or pool thread. With inline socket completions, the caller is
        // .NET's only socket engine thread, which actors must not occupy.
        if (SocketPoller.IsPollerThread || Thread.CurrentThread.IsThreadPoolThread) LifoSlotActorExecutor.RunHere(this);
        else ((IRunnable)this).Run();
    }

    void IRunnable.Run()
    {
        try
        {
            var count = _read.GetResult();
            if (count == 0)
            {
                _ended.SetResult();
                return;
            }
            frames.Add(count);
            while (frames.Next() is { } frame) received(frame);
            Read();
        }
        catch (Exception e)
        {
            _ended.SetException(e);
        }
    }

    /// <summary>Starts the next read. After this call, another thread may be processing the result.</summary>
    private void Read()
    {
        var read = stream.ReadAsync(frames.ReadBuffer).ConfigureAwait(false).GetAwaiter();
        _read = read;
        // If the read has already completed, queue its result for another thread, because this thread is about to run
        // the actors that received the previous frames.
        if (read.IsCompleted) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: true);
        else read.UnsafeOnCompleted(_onReadCompleted!);
    }
}
