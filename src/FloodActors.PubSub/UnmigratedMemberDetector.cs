using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Event;

namespace FloodActors.PubSub;

/// <summary>
/// Warns once about each cluster member that runs Akka's mediator but no <see cref="FloodMediator"/>, this actor's
/// parent. A member without any mediator has no subscribers yet, and is probed again.
/// </summary>
internal sealed class UnmigratedMemberDetector(IActorRef akkaMediator) : UntypedActor, IWithTimers
{
    private const string ProbeMembers = "probe";
    private const int GossipIntervalsPerProbe = 5;

    private readonly Akka.Cluster.Cluster _cluster = Akka.Cluster.Cluster.Get(Context.System);
    private readonly DistributedPubSubSettings _settings = DistributedPubSubSettings.Create(Context.System);
    private readonly HashSet<UniqueAddress> _suspected = [];
    private readonly HashSet<UniqueAddress> _decided = [];

    public ITimerScheduler Timers { get; set; } = null!;

    private IEnumerable<UniqueAddress> Undecided => _cluster.State.Members.Except(_cluster.State.Unreachable)
        .Where(member => member.Status is MemberStatus.Up or MemberStatus.WeaklyUp)
        .Where(member => string.IsNullOrEmpty(_settings.Role) || member.HasRole(_settings.Role))
        .Select(member => member.UniqueAddress).Except(_decided.Append(_cluster.SelfUniqueAddress));

    protected override void PreStart() => Timers.StartPeriodicTimer(
        ProbeMembers, ProbeMembers, TimeSpan.Zero, _settings.GossipInterval * GossipIntervalsPerProbe);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ProbeMembers:
                _decided.IntersectWith(_cluster.State.Members.Select(member => member.UniqueAddress));
                _suspected.IntersectWith(Undecided);
                foreach (var member in Undecided) Probe(member.Address, akkaMediator, id: null);
                break;
            case ActorIdentity { MessageId: null, Subject.Path.Address: { } address }:
                Probe(address, Context.Parent, id: $"{address}");
                break;
            // A reply from this node's own dead letters only means that the probe could not be sent.
            case ActorIdentity { MessageId: string id } reply when Sender.Path.Address.HasGlobalScope:
                if (Undecided.FirstOrDefault(member => $"{member.Address}" == id) is { } probed)
                    Decide(probed, isMigrated: reply.Subject is not null);
                break;
        }
    }

    private static void Probe(Address member, IActorRef localCounterpart, string? id) =>
        Context.ActorSelection(localCounterpart.Path.ToStringWithAddress(member)).Tell(new Identify(id));

    private void Decide(UniqueAddress member, bool isMigrated)
    {
        // A migrated member starts Akka's mediator first, so only a second failed probe counts.
        if (!isMigrated && _suspected.Add(member)) return;
        _decided.Add(member);
        if (isMigrated) return;
        EscapingLogger.For(Context).Warning(
            "The member {Member} runs Akka's DistributedPubSub mediator without FloodPubSub, so its subscribers miss "
                + "this node's messages. Call WithFloodPubSub or FloodPubSub.Get when that member starts. Until then, "
                + "set flood-pubsub.publish-through = akka on this node",
            member.Address);
    }
}
