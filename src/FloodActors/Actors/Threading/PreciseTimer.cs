using Akka.Actor;

namespace FloodActors.Actors;

/// <summary>
/// A one-shot timer that sends <see cref="TimerDeadlineReached"/> to an actor. Akka's scheduler is unsuitable, because
/// its resolution is 10 ms or coarser.
/// </summary>
internal sealed class PreciseTimer(IActorRef actor) : IDisposable
{
    private Timer? _timer;

    /// <summary>Sets the delay, replacing any previous deadline.</summary>
    public void Set(long milliseconds)
    {
        _timer ??= new Timer(_ => actor.Tell(TimerDeadlineReached.Instance));
        // Limit the delay, because System.Threading.Timer rejects delays over 49 days. The actor's periodic timer is
        // precise enough for such distant deadlines.
        _timer.Change(Math.Clamp(milliseconds, 0, int.MaxValue), Timeout.Infinite);
    }

    public void Dispose() => _timer?.Dispose();
}
