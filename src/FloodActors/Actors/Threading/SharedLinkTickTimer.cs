using Akka.Actor;

namespace FloodActors.Actors;

/// <summary>
/// A shared tick timer for all links of an actor system. With separate timers, every idle link would wake a thread four
/// times a second. The ticks bypass the flood's actor, so that the links of a busy node stay alive.
/// </summary>
internal sealed class SharedLinkTickTimer(IScheduler scheduler) : IExtension
{
    private readonly HashSet<IActorRef> _links = [];
    private ICancelable? _timer;

    public static SharedLinkTickTimer Of(ActorSystem system) =>
        system.WithExtension<SharedLinkTickTimer, SharedLinkTickTimerProvider>();

    /// <summary>Starts sending the periodic timer message to the actor of a peer link.</summary>
    public void Add(IActorRef link)
    {
        lock (_links)
        {
            _links.Add(link);
            _timer ??= scheduler.Advanced.ScheduleRepeatedlyCancelable(Tick.Interval, Tick.Interval, TickAll);
        }
    }

    public void Remove(IActorRef link)
    {
        lock (_links)
        {
            if (!_links.Remove(link) || _links.Count > 0) return;
            _timer?.Cancel();
            _timer = null;
        }
    }

    private void TickAll()
    {
        IActorRef[] links;
        lock (_links) links = [.. _links];
        LifoSlotActorExecutor.WakeAsBatch(() =>
        {
            foreach (var link in links) link.Tell(Tick.Instance, ActorRefs.NoSender);
        });
    }
}

/// <inheritdoc cref="SharedLinkTickTimer"/>
internal sealed class SharedLinkTickTimerProvider : ExtensionIdProvider<SharedLinkTickTimer>
{
    public override SharedLinkTickTimer CreateExtension(ExtendedActorSystem system) => new(system.Scheduler);
}
