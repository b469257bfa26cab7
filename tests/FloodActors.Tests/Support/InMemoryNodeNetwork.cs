using System.Net;
using FloodActors.Links;
using FloodActors.Nodes;
using FloodActors.Overlays;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Tests;

/// <summary>
/// Complete nodes that choose their own links, on a manual clock and without sockets. A node is identified by its port,
/// and a replica by the last byte of its IP address.
/// Links lose nothing, and end as soon as a node is killed or cut off.
/// </summary>
internal sealed class InMemoryNodeNetwork(int seed)
{
    public const int ReplicaPort = 4053;
    public const string ServiceName = "shop.invalid";

    private readonly Queue<Action> _events = [];
    private readonly Random _random = new(seed);
    private long _now = 10_000;

    public Dictionary<int, Instance> Running { get; } = [];

    /// <summary>The nodes on one side of a partition.</summary>
    public HashSet<int> CutOff { get; } = [];

    /// <summary>The machines that refuse connections while no node runs on them. All others stay silent.</summary>
    public HashSet<int> Refusing { get; } = [];

    /// <summary>The nodes whose connections stay open after a kill, so that the transport reports nothing.</summary>
    public HashSet<int> Frozen { get; } = [];

    /// <summary>The nodes whose actor systems accept connections, but answer no hello.</summary>
    public HashSet<int> IgnoringHellos { get; } = [];

    /// <summary>Returns the replicas to which a host name resolves for a node.</summary>
    public Func<Instance, string, int[]> Dns { get; set; } = (_, _) => [];

    /// <summary>The replica to which a load balancer forwards, by the last byte of the balancer's address.</summary>
    public Dictionary<int, int> Balancers { get; } = [];

    /// <summary>The DNS search domain of the nodes that start from now on.</summary>
    public string SearchDomain { get; set; } = "";

    /// <summary>Whether each connection to an IP address fails, as with certificates that have only a name.</summary>
    public bool ValidatesHostNames { get; set; }

    /// <summary>Whether the transport reports nothing about its dials.</summary>
    public bool HasCustomTransport { get; set; }

    /// <summary>Whether a node's probe of its own address never ends.</summary>
    public bool DropsProbes { get; set; }

    /// <summary>The stores by node. They outlive their nodes, but keep neither messages nor keyed values.</summary>
    public Dictionary<int, RecoveredState> Stores { get; } = [];

    public TimeSpan WallClockOffset { get; set; }

    public MonotonicAndWallTime At =>
        new(_now, 638_000_000_000_000_000 + WallClockOffset.Ticks + (_now * TimeSpan.TicksPerMillisecond));

    public static FloodAddress AddressOf(int port, string host = "127.0.0.1") =>
        FloodAddress.TryParse($"akka.tcp://f@{host}:{port}", "/flood", out var address)
            ? address : throw new ArgumentException("not a host", nameof(host));

    public Instance Start(int port, FloodSettings settings, string host = "127.0.0.1")
    {
        Running.Add(port, new Instance(this, AddressOf(port, host), settings));
        Running[port].Node.Start(At);
        return Running[port];
    }

    /// <summary>Starts a node that advertises the given host, or else its IP address.</summary>
    public Instance StartReplica(int id, FloodSettings settings, string? host = null)
    {
        var address = AddressOf(ReplicaPort, host ?? $"{IpOf(id)}");
        Running.Add(id, new Instance(this, address, settings, id) { IsReplica = host is null });
        Running[id].Node.Start(At);
        return Running[id];
    }

    /// <summary>Gives a node an empty store for its next start.</summary>
    public void AddStore(int id) => Stores[id] = new RecoveredState((ulong)_random.NextInt64() | 1, default, Next: 0);

    public void Kill(int port)
    {
        Running[port].Node.Fail("killed");
        Running.Remove(port);
    }

    public void Leave(int port)
    {
        Running[port].Node.Leave(new CallResultRecorder<FlushResult>(), At);
        while (Running.ContainsKey(port)) Advance(0.25);
    }

    public void Advance(double seconds, int tickMs = 250)
    {
        for (var end = _now + (seconds * 1000); _now < end;)
        {
            _now += tickMs;
            foreach (var instance in Running.Values.ToList())
            {
                instance.Node.Tick(At);
                instance.LookUpIfDue();
                foreach (var link in instance.Node.Links) _events.Enqueue(((Endpoint)link.Driver).Poll);
                while (_events.TryDequeue(out var next)) next();
            }
        }
    }

    /// <summary>Passes records between the nodes until a condition holds. No time passes, so no timer fires.</summary>
    public void RunUntil(Func<bool> condition)
    {
        for (var round = 0; !condition(); round++)
        {
            Assert.InRange(round, 0, 10_000);
            if (_events.TryDequeue(out var next)) next();
            else foreach (var link in Running.Values.SelectMany(instance => instance.Node.Links))
                _events.Enqueue(((Endpoint)link.Driver).Poll);
        }
    }

    public int CountReachable(int from) => Reachable(from).Count;

    /// <summary>Returns the running nodes to which a node has a path, including itself.</summary>
    public List<int> Reachable(int from)
    {
        List<int> reached = [from];
        for (var i = 0; i < reached.Count; i++)
            reached.AddRange([.. Running[reached[i]].Linked.Where(Running.ContainsKey).Except(reached)]);
        return reached;
    }

    private static IPAddress IpOf(int id) => new([192, 0, 2, (byte)id]);

    internal sealed class Instance : INodeDriver
    {
        private readonly InMemoryNodeNetwork _network;
        private long _nextLookupAt = long.MaxValue;

        public Instance(InMemoryNodeNetwork network, FloodAddress address, FloodSettings settings, int? id = null)
        {
            (_network, Address, Id) = (network, address, id ?? address.Port);
            var queue = new AppendQueue(settings.AppendQueue, settings.AppendQueueBytes);
            var setup = new NodeCreationParameters(
                settings, $"n{Id}", address, queue, new RejectedAppendCounters())
            {
                Incarnation = Random(), Salt = Random(), SearchDomain = network.SearchDomain,
                Stored = network.Stores.GetValueOrDefault(Id),
            };
            Node = new Node(setup, this);
        }

        public Node Node { get; }

        public int Id { get; }

        public bool IsReplica { get; init; }

        public FloodAddress Address { get; }

        public List<FloodEvent> Events { get; } = [];

        public List<string> Warnings { get; } = [];

        public List<string> Errors { get; } = [];

        /// <summary>The port of every dial since the start.</summary>
        public List<int> Dials { get; } = [];

        /// <summary>The seeds hash in this node's latest answer to a hello.</summary>
        public ulong AnsweredSeedsHash { get; private set; }

        public bool HasLoggedError { get; private set; }

        public int RecordsSent { get; set; }

        public int Probes { get; private set; }

        /// <summary>
        /// The nodes to which this one has connected under an address that they do not advertise. Like Akka, such a
        /// node reads only that connection, so no hello from this node reaches it.
        /// </summary>
        public HashSet<Instance> Silenced { get; } = [];

        public int[] Linked =>
            [.. Node.Links.Where(link => link.IsUp).Select(link => ((Endpoint)link.Driver).PeerId).Order()];

        /// <summary>The ports that the node is dialling without an answer.</summary>
        public int[] Awaited => [.. Node.Dialer.Targets.Select(target => IdOf(target.Address)).Except(Linked)];

        /// <summary>Starts service discovery with its default settings.</summary>
        public Instance Discover()
        {
            var shape = new OverlayTopologySettings(CompleteUpTo: 12, Cycles: 3, TimeSpan.FromSeconds(3));
            var peers = new DiscoveredPeerSelector(Address.ShortName(Address.Path), shape, TimeSpan.FromMinutes(1));
            Node.ExpectPeers(true, _network.At);
            Node.StartDiscovery(peers, () => _nextLookupAt = 0, _network.At);
            _nextLookupAt = 0;
            return this;
        }

        public void LookUpIfDue()
        {
            if (_network._now < _nextLookupAt) return;
            _nextLookupAt = _network._now + 10_000;
            var found = _network.Dns(this, ServiceName).Select(id => $"{IpOf(id)}:{ReplicaPort}").ToHashSet();
            if (found.Count > 0) Node.OnDiscovered(found, _network.At);
            else Node.OnDiscoveryFailed("no answer", _network.At);
        }

        public ulong Random() => (ulong)_network._random.NextInt64();

        public ILinkDriver Dial(Link link, LinkSetup setup, string address)
        {
            Dials.Add(IdOf(link.Address!));
            return new Endpoint(_network, this, link, setup);
        }

        public ILinkDriver Accept(Link link, LinkSetup setup, IHandshakeInitiator dialler)
        {
            AnsweredSeedsHash = setup.Self.SeedsHash;
            return new Endpoint(_network, this, link, setup).Welcome((Endpoint)dialler);
        }

        public void Raised(FloodEvent @event) => Events.Add(@event);

        public void LogWarning(string text) => Warnings.Add(text);

        public void LogError(string text) => Errors.Add(text);

        public void OnUnusableSeed(PeerRefused refused)
        {
            HasLoggedError = true;
            Raised(refused);
        }

        public (string? Hint, bool IsFault) DiagnoseUnreachable(Link link) =>
            (null, IsMisaddressed(link.Address!) || FailsTls(link.Address!));

        public DialAnswer AnswerOf(Link link)
        {
            var (address, id) = (link.Address!, IdOf(link.Address!));
            if (!((Endpoint)link.Driver).HasTried || _network.Frozen.Contains(id)) return default;
            if (_network.HasCustomTransport) return new(DialOutcome.Unverifiable);
            if (Reach(id) is not { } remote)
                return new(_network.Refusing.Contains(id) && !IsCutFrom(id) ? DialOutcome.Refused : DialOutcome.Failed);
            if (FailsTls(address)) return new(DialOutcome.Failed) { IsHandshakeRejected = true };
            var outcome = address.Host == $"{IpOf(Id)}" ? DialOutcome.AnsweredBySelf : DialOutcome.Answered;
            return new(outcome, IsMisaddressed(address) ? remote.Address : null);
        }

        public void Resolve(string host) => _network._events.Enqueue(
            () => Node.OnResolved(host, [.. _network.Dns(this, host).Select(IpOf)], [IpOf(Id)], _network.At));

        public void ProbeOwnAddress(string host)
        {
            Probes++;
            if (_network.DropsProbes) return;
            _network._events.Enqueue(() => Node.OnOwnAddressProbed(
                host,
                Reach(IdOf(AddressOf(Address.Port, host))) is { } other && other != this
                    && other.Address.Equals(Address),
                _network.At));
        }

        /// <summary>Returns the node that a connection to an address reaches.</summary>
        public int IdOf(FloodAddress address)
        {
            if (address.Port != ReplicaPort) return address.Port;
            var ids = IPAddress.TryParse(address.Host, out var ip)
                ? [ip.GetAddressBytes()[^1]] : _network.Dns(this, address.Host);
            var id = ids.FirstOrDefault(each => Reach(each) is not null, ids.FirstOrDefault());
            return _network.Balancers.GetValueOrDefault(id, id);
        }

        public bool FailsTls(FloodAddress address) =>
            _network.ValidatesHostNames && IPAddress.IsValid(address.Host) && Reach(IdOf(address)) is not null;

        public bool IsCutFrom(int id) => _network.CutOff.Contains(id) != _network.CutOff.Contains(Id);

        public Instance? Reach(int id) => IsCutFrom(id) ? null : _network.Running.GetValueOrDefault(id);

        /// <summary>True if the replica there advertises another address, and therefore drops the hello.</summary>
        public bool IsMisaddressed(FloodAddress address) => address.Port == ReplicaPort
            && Reach(IdOf(address)) is { } remote && !remote.Address.Equals(address);

        public void OnStillUnreachable(FloodAddress address, string? hint)
        {
        }

        public void Received(long from)
        {
        }

        public void ReceivedKey(FloodMessage message)
        {
        }

        public void Pause(PublisherKind publishers, long durationMs)
        {
        }

        public void WakeAt(long time)
        {
        }

        public void Write(WriteBatch writeBatch)
        {
            var store = _network.Stores[Id];
            _network.Stores[Id] = store with
            {
                Checkpoints = [.. store.Checkpoints, .. writeBatch.Checkpoints],
                Departure = writeBatch.Departure ?? store.Departure,
            };
            _network._events.Enqueue(() => Node.OnStoreResponse(new StoreResponse.Written(default), _network.At));
        }

        public void Read(PendingRangeRead range) => throw new NotSupportedException("The stores keep no messages.");

        public void Left() => _network.Running.Remove(Id);
    }

    /// <summary>One end of a link.</summary>
    private sealed class Endpoint(InMemoryNodeNetwork network, Instance owner, Link link, LinkSetup setup)
        : ILinkDriver, IHandshakeInitiator
    {
        private readonly RecordReader _reader = new(1 << 20, null) { Capabilities = ProtocolCapabilities.Own };
        private Endpoint? _other;
        private long _sentUpTo;
        private long _acked;
        private int _unprocessed;
        private long _unansweredAt = network._now + 2000;

        public string Path => owner.Address.Text;

        public int PeerId => _other!.Owner.Id;

        /// <summary>True once the dialling end has tried to connect.</summary>
        public bool HasTried { get; private set; }

        private Instance Owner => owner;

        private Node Node => owner.Node;

        /// <summary>Repeats an unanswered hello, or ends a link whose other end is unreachable.</summary>
        public void Poll()
        {
            if (link.HasEnded) return;
            if (_other is null) SendHello();
            else if (owner.IsCutFrom(PeerId) || _other.Node.HasEnded) Close(LinkEnd.Timeout, "unreachable");
        }

        public Endpoint Welcome(Endpoint dialler)
        {
            (_other, dialler._other) = (dialler, this);
            dialler.Ready(setup.Self);
            return this;
        }

        public void Refuse(Refused refusal) => Close(refusal.Cause, refusal.Reason);

        public void Open()
        {
            if (link.IsDialled) _other!.Ready(setup.Self);
            Demand();
        }

        public void End(LinkEnd cause, string reason)
        {
            _other?.Close(cause, reason);
            Close(cause, reason);
        }

        public void Send(LinkBatchDemand demand)
        {
            owner.RecordsSent += demand.Records.Count;
            _sentUpTo = demand.UpTo;
            _other!._unprocessed++;
            _other.Receive([.. demand.Records]);
        }

        public void OnProcessed(ReceivedBatch batch)
        {
            if (--_unprocessed == 0) _other!._acked = _other._sentUpTo;
            _other!.Demand();
        }

        public void OnHeld(ReceivedBatch batch) => _other!.Demand();

        public void RequestAck()
        {
        }

        public void ResendWelcome()
        {
        }

        private void SendHello()
        {
            HasTried = true;
            if (network._now >= _unansweredAt)
            {
                _unansweredAt = long.MaxValue;
                Node.OnDialUnanswered(link, network.At);
            }
            if (owner.Reach(owner.IdOf(link.Address!)) is not { } remote || owner.Silenced.Contains(remote)) return;
            if (owner.FailsTls(link.Address!) || network.IgnoringHellos.Contains(remote.Id)) return;
            if (!owner.IsMisaddressed(link.Address!))
                remote.Node.OnHello(new Hello(setup.Session, LinkMessage.Version, setup.Self), this, network.At);
            else if (!setup.VerifiesAddress) owner.Silenced.Add(remote);
        }

        private void Ready(NodeHandshakeInfo peer) =>
            network._events.Enqueue(() => Node.OnReady(link, peer, network.At));

        private void Demand() => network._events.Enqueue(
            () => Node.OnDemand(link, new LinkBatchDemand { Bytes = 60_000, Acked = _acked }, network.At));

        private void Receive(LinkRecord[] records) => network._events.Enqueue(() =>
        {
            var batch = new ReceivedBatch();
            Assert.Null(_reader.Read(records, batch));
            if (link.IsUp) Node.OnBatch(link, batch, network.At);
        });

        private void Close(LinkEnd cause, string reason) => network._events.Enqueue(() =>
        {
            Node.OnEnded(link, cause, reason, network.At);
            Node.OnGone(link, network.At);
        });
    }
}
