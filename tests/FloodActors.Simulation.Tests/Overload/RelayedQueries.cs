using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// Runs queries between the ends of a line of nodes, with the retries and acknowledgements of
/// <c>DirectMessageRouter</c>. The large messages reach the line's narrow link at a relay. Times are in milliseconds.
/// </summary>
/// <param name="capacityPerSecond">The number of large messages that the narrow link carries in a second.</param>
/// <param name="hasLargeAnswers">True if the answers are large, and false if the questions are.</param>
/// <param name="nodes">The length of the line.</param>
internal sealed class RelayedQueries(int capacityPerSecond, bool hasLargeAnswers, int nodes = 3)
{
    private const int LargeBytes = 5000;
    private const int SmallBytes = 16;
    private const int RetryCheckMs = 50;
    private const int MaxRetryMs = 4000;

    private readonly List<Query> _queries = [];
    private SimWorld _world = null!;

    public long Dropped => _world.Alive.Sum(node => node.Node.State.Counters.AddressedDropped);

    public List<Query> Schedule(double perSecond, double seconds, int timeoutMs, int from = 1000)
    {
        var first = _queries.Count;
        for (var i = 0; i < perSecond * seconds; i++)
            _queries.Add(new(_queries.Count, from + (long)(i * 1000 / perSecond), timeoutMs));
        return _queries[first..];
    }

    public void Run()
    {
        _world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Line(nodes), Regions = 2,
            Network = new() { SharedBytesPerSecond = capacityPerSecond * LargeBytes },
            // The append keeps the simulation running.
            Appends = [new(TimeSpan.FromMilliseconds(_queries.Max(one => one.At + one.TimeoutMs)), 0, 8, 0)],
        });
        Listen("question", (query, record) =>
        {
            if (++query.QuestionCopies == 1) Repeat(query, isAnswer: true, record.ElapsedMs);
            else Send(query, "question ack", fromResponder: true);
        });
        Listen("answer", (query, _) =>
        {
            query.AnsweredAt ??= _world.Time / 1000;
            query.IsQuestionAcknowledged = true;
            Send(query, "answer ack", fromResponder: false);
        });
        Listen("question ack", (query, _) => query.IsQuestionAcknowledged = true);
        Listen("answer ack", (query, _) => query.IsAnswerAcknowledged = true);
        foreach (var query in _queries) _world.Later(query.At * 1000, () => Repeat(query, isAnswer: false));
        _world.Run().Verify();
    }

    private void Listen(string name, Action<Query, AddressedRecord> handle) => _world.Later(500_000, () =>
    {
        foreach (var node in _world.Alive)
        {
            node.Node.State.Addressed.Receivers[name] = record =>
            {
                _world.Later(0, () => handle(_queries[BitConverter.ToInt32(record.Body.Span)], record));
                return true;
            };
        }
    });

    private void Repeat(Query query, bool isAnswer, long elapsedMs = 0)
    {
        var node = SenderOf(isAnswer);
        var ticket = new AddressedMessageTicket(query.TimeoutMs, query.TimeoutMs - elapsedMs, node.Now);
        Attempt(AddressedMessageTicket.MinRetryMs);

        void Attempt(long backoffMs)
        {
            var isAcknowledged = isAnswer ? query.IsAnswerAcknowledged : query.IsQuestionAcknowledged;
            if (isAcknowledged || node.Now > ticket.ExpiresAt) return;
            Send(query, isAnswer ? "answer" : "question", isAnswer, ticket);
            var delayMs = ticket.PostponedMs ?? backoffMs;
            delayMs += RetryCheckMs - ((node.Now + delayMs) % RetryCheckMs);
            var nextMs = ticket.PostponedMs is null ? Math.Min(2 * backoffMs, MaxRetryMs) : backoffMs;
            _world.Later(delayMs * 1000, () => Attempt(nextMs));
        }
    }

    private void Send(Query query, string name, bool fromResponder, AddressedMessageTicket? ticket = null)
    {
        var node = SenderOf(fromResponder);
        ulong[] path =
            [.. Enumerable.Range(0, nodes).Select(i => AddressedRecord.NodeIdOf(_world.Network.AddressOf(i).Text))];
        if (node.Index > 0) Array.Reverse(path);
        var body = new byte[node.Index == 0 && ticket is not null ? LargeBytes : SmallBytes];
        BitConverter.TryWriteBytes(body, query.Number);
        node.Post(() => node.Node.SendAddressed([(new(0, path, name, body), ticket)], node.Time));
        node.Process.Run();
    }

    private SimNode SenderOf(bool isResponder) => _world.Nodes[isResponder == hasLargeAnswers ? 0 : nodes - 1]!;

    internal sealed record Query(int Number, long At, int TimeoutMs)
    {
        public int QuestionCopies { get; set; }

        public bool IsQuestionAcknowledged { get; set; }

        public bool IsAnswerAcknowledged { get; set; }

        public long? AnsweredAt { get; set; }

        public bool IsInTime => AnsweredAt - At < TimeoutMs;
    }
}
