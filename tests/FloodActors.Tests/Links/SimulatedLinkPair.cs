using FloodActors.Links;
using FloodActors.Peers;
using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests.Links;

/// <summary>Two ends of a link, connected by a simulated network with a virtual clock.</summary>
internal sealed class SimulatedLinkPair
{
    private readonly Random _random;
    private readonly FlowControlMemoryBudget? _room;
    private readonly FlowControlMemoryBudget _sendingBudget;
    private readonly PriorityQueue<Action, (long At, long Order)> _network = new();
    private long _order;
    private long _nextTick = 250;

    /// <param name="seed">The random seed.</param>
    /// <param name="records">Whether frames carry records instead of bytes.</param>
    /// <param name="settings">The settings of both ends.</param>
    /// <param name="windowBytes">The memory budget from which the right end enlarges its receive window.</param>
    /// <param name="latency">The one-way latency in milliseconds.</param>
    /// <param name="sendingBudget">The memory budget for the left end's send window, unlimited by default.</param>
    public SimulatedLinkPair(
        int seed, bool records, FloodSettings? settings = null, FlowControlMemoryBudget? windowBytes = null,
        long latency = 2,
        FlowControlMemoryBudget? sendingBudget = null)
    {
        Latency = latency;
        Settings = settings ?? new FloodSettings();
        (_room, _sendingBudget) = (windowBytes, sendingBudget ?? new FlowControlMemoryBudget(long.MaxValue));
        _random = new Random(seed);
        Left = new SimulatedEndpoint(this, "left", 1);
        Right = new SimulatedEndpoint(this, "right", 2);
        Left.Link = new LinkState(Setup(Left, 77), Left) { UseRecords = records };
        Left.Other = Right;
        Right.Other = Left;
        Right.MakeLink = hello =>
            new LinkState(Setup(Right, 88) with { Peer = hello.Node, PeerSession = hello.Session }, Right)
            {
                UseRecords = records,
            };
        Left.Link.SendHandshake(Now);
    }

    public FloodSettings Settings { get; }

    public long Now { get; private set; } = 1;

    public long Latency { get; set; }

    /// <summary>The bandwidth in each direction, or 0 for no limit.</summary>
    public long BytesPerSecond { get; set; }

    public double Loss { get; set; }

    public double Duplication { get; set; }

    public int Jitter { get; set; }

    /// <summary>True to drop all acks, and pings that acknowledge a frame.</summary>
    public bool DropAcks { get; set; }

    /// <summary>True to copy each encoded frame as a socket does, and to overwrite the released buffers.</summary>
    public bool CopiesFrames { get; init; }

    public SimulatedEndpoint Left { get; }

    public SimulatedEndpoint Right { get; }

    /// <summary>Simulates a pause of the machine that runs both ends. Messages in flight arrive afterwards.</summary>
    public void Pause(TimeSpan time)
    {
        Now += (long)time.TotalMilliseconds;
        _nextTick = Now;
    }

    public void Run(TimeSpan time) => RunUntil(() => false, time);

    public void RunUntil(Func<bool> condition, TimeSpan? time = null)
    {
        var end = Now + (long)(time ?? TimeSpan.FromMinutes(1)).TotalMilliseconds;
        while (Now < end && !condition())
        {
            if (_network.TryPeek(out _, out var next) && next.At <= Math.Min(_nextTick, end))
            {
                Now = Math.Max(Now, next.At);
                _network.Dequeue()();
                continue;
            }
            Now = Math.Min(_nextTick, end);
            if (Now < _nextTick) break;
            _nextTick += 250;
            Left.Tick();
            Right.Tick();
        }
    }

    private LinkSetup Setup(SimulatedEndpoint end, ulong session) =>
        new(Settings, session, end.Info, Hash, new ReassemblyBudget(Settings.ReassemblyBytes)
        {
            Windows = _room is null || end == Right ? _room : _sendingBudget,
        });

    private static MessageId Hash(PayloadKind kind, ReadOnlySpan<byte> body)
    {
        var hash = System.IO.Hashing.XxHash128.HashToUInt128(body, (long)kind);
        return new MessageId((ulong)(hash >> 64), (ulong)hash);
    }

    private void Transmit(LinkMessage message, SimulatedEndpoint to)
    {
        if (DropAcks && message is (Ack or Ping { Acks.Processed: > 0 })) return;
        var sent = Now;
        if (BytesPerSecond > 0 && message is Frame frame)
            sent = to.BusyUntil = Math.Max(Now, to.BusyUntil) + (frame.Size * 1000 / BytesPerSecond);
        var copies = _random.NextDouble() < Loss ? 0 : _random.NextDouble() < Duplication ? 2 : 1;
        for (var i = 0; i < copies; i++)
        {
            var jitter = Jitter > 0 ? _random.Next(Jitter) : 0;
            _network.Enqueue(() => to.On(message), (sent + Latency + jitter, _order++));
        }
    }

    internal sealed class SimulatedEndpoint(SimulatedLinkPair pair, string name, ulong incarnation) : ILinkOutput
    {
        private readonly Queue<ReceivedBatch> _unprocessed = new();
        private readonly List<FloodMessage> _log = [];
        private int _room;
        private int _next;
        private long _acked;

        public NodeHandshakeInfo Info { get; set; } = LinkSamples.Info(name, name, incarnation, pair.Settings) with
        {
            Capabilities = pair._room is null ? ProtocolCapabilities.None : ProtocolCapabilities.Own,
        };

        public LinkState Link { get; set; } = null!;

        public Func<Hello, LinkState>? MakeLink { get; set; }

        public SimulatedEndpoint Other { get; set; } = null!;

        public bool Slow
        {
            get;
            set
            {
                field = value;
                if (!value) pair._network.Enqueue(ProcessAll, (pair.Now, pair._order++));
            }
        }

        /// <summary>
        /// True to simulate a stalled store: received batches leave the link's window but are never processed.
        /// </summary>
        public bool HoldsAll { get; set; }

        /// <summary>The bytes received but not yet processed.</summary>
        public long UnprocessedBytes { get; private set; }

        public LinkEnd? EndCause { get; private set; }

        /// <summary>
        /// The virtual time at which the network finishes transmitting the frames queued for this end.
        /// </summary>
        public long BusyUntil { get; set; }

        public int Frames { get; private set; }

        public int Acks { get; private set; }

        public int AckRequests { get; private set; }

        public int ReleasedBuffers { get; private set; }

        public int WakeRequests { get; private set; }

        public int DispatchedCount => _next;

        public List<MessageId> Sent => _log.Select(m => m.Id).ToList();

        public List<MessageId> Received { get; } = [];

        public void Enqueue(int count, int maxSize = 200, int minSize = 1)
        {
            for (var i = 0; i < count; i++)
            {
                var body = new byte[Math.Max(16, pair._random.Next(minSize, maxSize + 1))];
                pair._random.NextBytes(body);
                _log.Add(new FloodMessage(
                    Hash(PayloadKind.Bytes, body), PayloadKind.Bytes, body, LinkSamples.Author, _log.Count, 0, null, 0,
                    null));
            }
            Dispatch();
        }

        /// <summary>Queues the same message instances as another end, to save memory.</summary>
        public void EnqueueSameAs(SimulatedEndpoint other)
        {
            _log.AddRange(other._log);
            Dispatch();
        }

        public void On(LinkMessage message)
        {
            if (Link is null && message is Hello hello)
            {
                Link = MakeLink!(hello);
                Link.SendHandshake(pair.Now);
                return;
            }
            if (message is Hello) Link?.SendHandshake(pair.Now);
            else Link?.On(message, pair.Now);
        }

        void ILinkOutput.WakeAt(long time)
        {
            WakeRequests++;
            pair._network.Enqueue(() => Link.Wake(pair.Now), (Math.Max(pair.Now + 1, time), pair._order++));
        }

        public void Tick()
        {
            Link?.Tick(pair.Now);
        }

        public void ProcessAll()
        {
            while (!Slow && _unprocessed.TryDequeue(out var batch))
            {
                foreach (var entry in batch.Span) Received.Add(entry.Id);
                UnprocessedBytes -= batch.Size;
                Link.OnProcessed(batch, pair.Now);
            }
        }

        void ILinkOutput.Send(LinkMessage message)
        {
            if (message is Frame) Frames++;
            if (message is Frame { Push: true }) AckRequests++;
            if (message is Ack) Acks++;
            if (pair.CopiesFrames && message is Frame frame)
            {
                frame.OwnsBuffer = true;
                message = LinkCodec.DecodeFrame(frame.ToBytes().ToArray());
            }
            pair.Transmit(message, Other);
        }

        void ILinkOutput.Reuse(Frame frame)
        {
            if (frame.OwnsBuffer != true) return;
            frame.Bytes.AsSpan().Fill(0xAA);
            ReleasedBuffers++;
        }

        void ILinkOutput.Admit(NodeHandshakeInfo peer) =>
            pair._network.Enqueue(() => Link.Open(pair.Now), (pair.Now, pair._order++));

        void ILinkOutput.Deliver(ReceivedBatch batch)
        {
            UnprocessedBytes += batch.Size;
            if (HoldsAll)
            {
                var held = new HeldBackBatchInfo(batch);
                pair._network.Enqueue(() => Link.OnHeld(held, pair.Now), (pair.Now, pair._order++));
                return;
            }
            _unprocessed.Enqueue(batch);
            pair._network.Enqueue(ProcessAll, (pair.Now, pair._order++));
        }

        void ILinkOutput.RequestRecords(int windowBytes, long acked)
        {
            (_room, _acked) = (windowBytes, acked);
            pair._network.Enqueue(Dispatch, (pair.Now, pair._order++));
        }

        void ILinkOutput.Acked(long acked)
        {
            _acked = acked;
            pair._network.Enqueue(Dispatch, (pair.Now, pair._order++));
        }

        void ILinkOutput.ReportUnreachable()
        {
        }

        ulong ILinkOutput.Random() => (ulong)pair._random.NextInt64();

        ReceivedBatch ILinkOutput.CreateBatch() => new();

        void ILinkOutput.Ended(LinkEnd cause, string reason) => EndCause = cause;

        private void Dispatch()
        {
            if (_room == 0 || _next == _log.Count) return;
            // Limits unacknowledged data as a node does; see InFlightBatches.
            var unackedBytes = 0L;
            for (var i = (int)_acked; i < _next; i++) unackedBytes += _log[i].Encoded.Length;
            if (unackedBytes >= InFlightBatches.LimitOf(Link.Window)) return;
            var records = new List<LinkRecord>();
            for (var bytes = 0; _next < _log.Count && bytes < _room; _next++)
            {
                records.Add(new LinkRecord(_log[_next]));
                bytes += records[^1].Size;
            }
            _room = 0;
            Link.OnRecords(records.ToArray(), _next, pair.Now);
        }
    }
}
