using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Simulation;

/// <summary>An endpoint of the simulated network: one end of a link between nodes, or a malicious peer.</summary>
internal interface ISimNetworkEndpoint
{
    /// <summary>The index of the endpoint's node.</summary>
    int Index { get; }

    /// <summary>The endpoint's transport address.</summary>
    string Path { get; }

    bool IsGone { get; }

    /// <summary>Receives a message. Returns false if the mailbox dropped it.</summary>
    bool Arrive(LinkMessage message, ISimNetworkEndpoint from);
}

/// <summary>A link message in flight.</summary>
/// <param name="To">The destination endpoint, or null for the node itself.</param>
/// <param name="From">The source endpoint.</param>
/// <param name="Sender">The index of the sending node.</param>
/// <param name="Message">The message, or null if it is sent encoded.</param>
/// <param name="Bytes">The encoded message.</param>
/// <param name="Type">The type code of the encoded message.</param>
/// <param name="Session">The id by which the receiver identifies this connection.</param>
internal sealed record SimPacket(
    ISimNetworkEndpoint? To, ISimNetworkEndpoint From, int Sender, LinkMessage? Message, byte[]? Bytes, char Type,
    ulong Session);

/// <summary>Carries link messages between nodes, with the faults of real networks.</summary>
internal sealed class SimNetwork
{
    /// <summary>Roughly how many bytes Akka.Remote and TCP add to each message.</summary>
    private const int EnvelopeBytes = 160;

    private static readonly FloodAddress[] CachedAddresses = [.. Enumerable.Range(0, 64).Select(CreateAddress)];

    private readonly SimWorld _world;
    private readonly SeededRandom _random;
    private readonly FloodAddress[] _addresses;
    private readonly Dictionary<string, int> _indexes = [];
    private readonly OneWayLinkState[] _directions; // one for each direction of each link
    private readonly Dictionary<(long, long), long> _sharedPaths = []; // when each inter-region path is free
    private int _cuts;

    public SimNetwork(SimWorld world, SeededRandom random)
    {
        (_world, _random, Conditions) = (world, random, world.Options.Network);
        _directions = new OneWayLinkState[world.Options.Topology.Links.Count * 2];
        var shares = new SeededRandom(world.Options.Seed ^ 0x756E6576);
        for (var i = 0; i < _directions.Length; i++)
            _directions[i].LatencyFactor = 1 - (world.Options.Uneven * shares.NextDouble());
        if (world.Options.Regions > 1)
        {
            for (var node = 0; node < world.Options.Topology.Nodes; node++)
                foreach (var other in world.Options.Topology.NeighboursOf(node))
                    DirectionOf(node, other).CrossesRegions = world.Options.AreInDifferentRegions(node, other);
        }
        _addresses = new FloodAddress[world.Options.Topology.Nodes];
        for (var i = 0; i < _addresses.Length; i++)
        {
            _addresses[i] = i < CachedAddresses.Length ? CachedAddresses[i] : CreateAddress(i);
            _indexes.Add(_addresses[i].Text, i);
        }
    }

    /// <summary>The current latency, loss rate and bandwidth of all links.</summary>
    public NetworkConditions Conditions { get; set; }

    public long Sent { get; private set; }

    public long Lost { get; set; }

    /// <summary>
    /// The latest arrival time of any packet that was sent while faults were active, in microseconds.
    /// </summary>
    public long FaultyUntil { get; private set; }

    /// <summary>The longest queueing delay on an inter-region path, in microseconds.</summary>
    public long LongestWait { get; private set; }

    /// <summary>The bytes sent over shared inter-region paths.</summary>
    public long SharedBytes { get; private set; }

    public FloodAddress AddressOf(int index) => _addresses[index];

    /// <summary>The node with this address; -1 for none.</summary>
    public int IndexOf(string address) => _indexes.GetValueOrDefault(address, -1);

    public void Cut(int from, int to, int by)
    {
        DirectionOf(from, to).Cuts += by;
        _cuts += by;
    }

    public void Slow(int a, int b, long micros)
    {
        DirectionOf(a, b).ExtraLatency += micros;
        DirectionOf(b, a).ExtraLatency += micros;
    }

    public bool IsCut(int from, int to) => _cuts > 0 && DirectionOf(from, to).Cuts > 0;

    /// <summary>Sends a handshake message to a node that has not created its end of the link yet.</summary>
    public void Dial(ISimNetworkEndpoint from, int toNode, LinkMessage message) =>
        Send(from.Index, from, null, toNode, message);

    public void Send(int fromNode, ISimNetworkEndpoint from, ISimNetworkEndpoint to, LinkMessage message) =>
        Send(fromNode, from, to, to.Index, message);

    private void Send(int fromNode, ISimNetworkEndpoint from, ISimNetworkEndpoint? to, int toNode, LinkMessage message)
    {
        Sent++;
        // A real transport also copies the frames that are lost later, which decides how they are retransmitted.
        var bytes = _world.Options.EncodedFrames ? Encode(message) : null;
        ref var direction = ref DirectionOf(fromNode, toNode);
        if (direction.Cuts > 0 || _random.Chance(Conditions.Loss) || IsTooLarge(fromNode, toNode, message))
        {
            Lost++;
            return;
        }
        var size = message is Frame frame ? frame.Size + EnvelopeBytes : EnvelopeBytes;
        var packet = new SimPacket(
            to, from, fromNode, bytes is null ? message : null, bytes, LinkCodec.TypeOf(message), message.Session);

        var leaves = _world.Time;
        if (Conditions.BytesPerSecond > 0)
        {
            leaves = Math.Max(leaves, direction.BusyUntil) + (size * 1_000_000L / Conditions.BytesPerSecond);
            direction.BusyUntil = leaves;
        }
        if (direction.CrossesRegions && Conditions.SharedBytesPerSecond > 0)
            leaves = QueueBetweenRegions(fromNode, toNode, size, leaves);
        var jitter = Conditions.Jitter > TimeSpan.Zero ? _random.Between(0, Micros(Conditions.Jitter)) : 0;
        var arrives = leaves + (long)(Micros(Conditions.Latency) * direction.LatencyFactor) + direction.ExtraLatency
            + jitter;
        if (direction.CrossesRegions) arrives += Micros(Conditions.BetweenRegions);
        if (_random.Chance(Conditions.Reordering)) arrives += ReorderDelay();
        else direction.LastArrival = arrives = Math.Max(arrives, direction.LastArrival);
        ScheduleArrival(arrives, toNode, packet);
        if (_random.Chance(Conditions.Duplication))
            ScheduleArrival(arrives + ReorderDelay(), toNode, packet with { Bytes = packet.Bytes?.ToArray() });
    }

    private void ScheduleArrival(long arrives, int toNode, SimPacket packet)
    {
        if (_world.MicrosSinceFaults <= 0) FaultyUntil = Math.Max(FaultyUntil, arrives);
        _world.Queue.Schedule(arrives, SimEventKind.Arrival, toNode, packet);
    }

    public void Arrive(int node, SimPacket packet)
    {
        if (_world.Nodes[node] is not { } receiver || IsCut(packet.Sender, node) || packet.To is { IsGone: true })
        {
            Lost++;
            return;
        }
        var message = packet.Message ?? LinkCodec.Decode(packet.Type, packet.Bytes!);
        if (message is Frame { Bytes: not null } frame) frame.OwnsBuffer = true;
        if (packet.To is { } end)
        {
            if (!end.Arrive(message, packet.From)) Lost++;
        }
        else if (message is Hello hello)
        {
            receiver.Post(hello, packet.From);
            receiver.Process.Run();
        }
    }

    /// <summary>
    /// Queues a message on the shared path between two regions. Returns the time at which its transmission ends.
    /// </summary>
    private long QueueBetweenRegions(int from, int to, int size, long at)
    {
        var path = (_world.Options.RegionOf(from), _world.Options.RegionOf(to));
        var begins = Math.Max(at, _sharedPaths.GetValueOrDefault(path));
        LongestWait = Math.Max(LongestWait, begins - at);
        SharedBytes += size;
        return _sharedPaths[path] = begins + (size * 1_000_000L / Conditions.SharedBytesPerSecond);
    }

    /// <summary>Encodes a message into its own buffer, because frame buffers are reused.</summary>
    private static byte[] Encode(LinkMessage message)
    {
        var bytes = LinkCodec.Encode(message);
        if (message is not Frame frame) return bytes;
        frame.OwnsBuffer = true;
        return [.. bytes];
    }

    /// <summary>
    /// Whether a frame exceeds the size limit of the sender's transport, the receiver's transport or the network
    /// between them. Such a frame is silently dropped.
    /// </summary>
    private bool IsTooLarge(int from, int to, LinkMessage message)
    {
        if (message is not Frame { Bytes: { } bytes }) return false;
        var limits = _world.Options.TransportFrames;
        return bytes.Length > limits.GetValueOrDefault(from, int.MaxValue)
            || bytes.Length > limits.GetValueOrDefault(to, int.MaxValue)
            || (Conditions.LargestFrame > 0 && bytes.Length > Conditions.LargestFrame);
    }

    private static FloodAddress CreateAddress(int node) =>
        FloodAddress.TryParse($"akka.sim://flood@n{node}:1/flood", "/flood", out var address)
            ? address : throw new InvalidOperationException("A generated address cannot be parsed.");

    private long ReorderDelay() => _random.Between(0, (Micros(Conditions.Latency) * 4) + 20_000);

    private ref OneWayLinkState DirectionOf(int from, int to) =>
        ref _directions[_world.Options.Topology.FirstEnd(from) + _world.Options.Topology.NeighboursOf(from)
            .BinarySearch(to)];

    private static long Micros(TimeSpan time) => time.Ticks / 10;

    /// <summary>One direction of a link. Times are in microseconds.</summary>
    private struct OneWayLinkState
    {
        public long LastArrival;
        public long BusyUntil;
        public long ExtraLatency;
        public double LatencyFactor;
        public bool CrossesRegions;

        /// <summary>The number of active faults that cut this direction.</summary>
        public int Cuts;
    }
}

/// <summary>The sender of a handshake request (<c>Hello</c>), as the receiving node sees it.</summary>
internal sealed class SimHandshakeInitiator(SimNode receiver, ISimNetworkEndpoint end) : IHandshakeInitiator
{
    public ISimNetworkEndpoint End { get; } = end;

    public string Path { get; } = receiver.World.Mutation.PathOf(end);

    public void Refuse(Refused refusal)
    {
        // Check only the first refusal of each connection attempt. A repeated handshake request (Hello) gets the
        // original reason again (or the reason why its link closed), which may no longer match the node's state.
        if (receiver.Record.AnsweredSessions.Add(refusal.Session))
            receiver.World.Oracle.Links.OnRefusing(receiver, refusal.Cause);
        receiver.World.Network.Send(receiver.Index, End, End, refusal);
    }
}
