using FloodActors.Nodes;
using FloodActors.Subscriptions;

namespace FloodActors.Simulation.Tests;

/// <summary>Drives a node through one planned run as a host does, and records what the application sees.</summary>
internal sealed class SimApplicationRun
{
    private const long StartupMs = 2200;

    private readonly SimWorld _world;
    private SimNode _node = null!;

    public SimApplicationRun(SimWorld world, PlannedRun plan)
    {
        _world = world;
        world.Later((plan.StartMs * 1000) + 1, () => Start(plan));
    }

    public List<Subscription> Subscriptions { get; } = [];

    public List<string> Warnings => _node.Warnings;

    public FloodCounters Counters => _node.Node.State.Counters;

    private void Start(PlannedRun plan)
    {
        _node = _world.Nodes[RestartPositionSchedule.Application]!;
        Assert.True(_node.LeaveBy is null, "The previous run is still leaving.");
        After(0, node => node.BeginStartup());
        After(StartupMs, node => node.EndStartup());
        foreach (var planned in plan.Subscriptions)
            After(planned.AtMs - plan.StartMs, node => Subscriptions.Add(new Subscription(this, node, planned)));
        After(plan.StopMs - plan.StartMs, node =>
        {
            node.BeginShutdown(hasStartFailed: false);
            foreach (var subscription in Subscriptions) subscription.Stop(node);
        });
    }

    private void After(long delayMs, Action<Node> call) => _world.Later(delayMs * 1000, () =>
    {
        if (_node.Process.HasEnded) return;
        _node.Post(() => call(_node.Node));
        _node.Process.Run();
    });

    /// <summary>A subscriber that takes a random time for each batch. The stop interrupts its last batch.</summary>
    internal sealed class Subscription : ISubscriberDriver
    {
        private readonly SimApplicationRun _run;
        private readonly Subscriber _subscriber;

        public Subscription(SimApplicationRun run, Node node, PlannedSubscription plan)
        {
            (_run, Plan) = (run, plan);
            _subscriber = node.Subscribe(this, wantsDrops: false, plan.Description);
            node.OnDemand(_subscriber, new SubscriberBatchDemand(), run._node.Time);
        }

        public PlannedSubscription Plan { get; }

        /// <summary>The finished messages, by their index in the simulator's model.</summary>
        public List<int> Handled { get; } = [];

        public List<FloodEvent> Notices { get; } = [];

        public void Deliver(SubscriberBatchDemand demand) => _run.After(_run._node.Random.Between(0, 40), node =>
        {
            if (_subscriber.HasEnded) return;
            foreach (var item in demand.Notices)
            {
                if (item.Message is { } message) Handled.Add(_run._world.Oracle.Model.IndexOf(message.Id));
                else Notices.Add(item.Event!);
            }
            demand.Notices.Clear();
            node.OnDemand(_subscriber, demand, _run._node.Time);
        });

        public void Stop(Node node) => node.Unsubscribe(_subscriber, _run._node.Time);
    }
}
