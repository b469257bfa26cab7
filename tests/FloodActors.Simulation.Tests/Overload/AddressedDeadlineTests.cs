using FloodActors.Peers;
using FloodActors.Wire;
using Xunit.Abstractions;

namespace FloodActors.Simulation.Tests;

/// <summary>Sends messages with deadlines, such as answers, over a narrow link. Times are in milliseconds.</summary>
[Trait("Tier", "Integration")]
public sealed class AddressedDeadlineTests(ITestOutputHelper output)
{
    private const int Bytes = 10_000;
    private const int CapacityPerSecond = 50;
    private const int RetryCheckMs = 50;

    private readonly List<Message> _messages = [];

    [Theory]
    [InlineData(0.8, 3000), InlineData(1.3, 3000), InlineData(10, 3000)]
    [InlineData(0.8, 1000), InlineData(1.3, 1000), InlineData(10, 1000)]
    public void Link_delivers_its_capacity_within_the_timeout(double load, int timeoutMs)
    {
        var sent = Schedule(load * CapacityPerSecond, seconds: 30, timeoutMs);

        Run();

        var share = sent.Count(one => one.IsInTime && one.ArrivedAt is >= 20_000 and < 30_000)
            / (10.0 * CapacityPerSecond);
        output.WriteLine($"{share:P0} of the capacity");
        Assert.True(load < 1 ? sent.TrueForAll(one => one.IsInTime) : share >= 0.9);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Burst_that_fits_its_timeout_arrives_without_duplicates(bool followsOverload)
    {
        if (followsOverload) Schedule(500, seconds: 1, timeoutMs: 3000);
        var burst = Schedule(1200, seconds: 0.1, timeoutMs: 3000, from: 10_000);

        Run();

        Assert.All(burst, one => Assert.Equal((true, 1), (one.IsInTime, one.Copies)));
    }

    [Fact]
    public void Impatient_caller_fails_no_patient_one()
    {
        var patient = Schedule(1200, seconds: 0.1, timeoutMs: 3000);
        Schedule(20, seconds: 3, timeoutMs: 100, bytes: 100);

        Run();

        Assert.All(patient, one => Assert.True(one.IsInTime));
    }

    [Fact]
    public void Message_behind_patient_ones_arrives_although_an_earlier_one_has_expired()
    {
        Schedule(500, seconds: 0.1, timeoutMs: 60_000);
        var sent = Schedule(50, seconds: 1, timeoutMs: 600, from: 1100, bytes: 100);

        Run();

        Assert.Equal(0, sent[0].Copies);
        Assert.All(sent.Where(one => one.At >= 1550), one => Assert.True(one.IsInTime));
    }

    [Fact]
    public void Message_behind_a_log_backlog_arrives_although_earlier_ones_have_expired()
    {
        var sent = Schedule(50, seconds: 4, timeoutMs: 3000, from: 1100, bytes: 1000);

        // The backlog first exceeds the timeout, and then stays above a third of it.
        Run(Enumerable.Range(0, 320).Select(
            i => new SimulatedAppend(TimeSpan.FromSeconds(i < 180 ? 1 : 3 + ((i - 180) / 45.0)), 0, Bytes, i)));

        Assert.Equal(0, sent[0].Copies);
        Assert.All(sent.Where(one => one.At > 2500), one => Assert.True(one.IsInTime));
    }

    private List<Message> Schedule(double perSecond, double seconds, int timeoutMs, int from = 1000, int bytes = Bytes)
    {
        var first = _messages.Count;
        for (var i = 0; i < perSecond * seconds; i++)
            _messages.Add(new(_messages.Count, from + (long)(i * 1000 / perSecond), timeoutMs, bytes));
        return _messages[first..];
    }

    /// <summary>Repeats each message as <c>DirectMessageRouter</c> does, until it has arrived or expired.</summary>
    private void Run(IEnumerable<SimulatedAppend>? log = null)
    {
        var end = _messages.Max(one => one.At + one.TimeoutMs);
        var world = new SimWorld(new SimulationOptions
        {
            Topology = Topology.Complete(2), Network = new() { BytesPerSecond = CapacityPerSecond * Bytes },
            // The last append keeps the simulation running.
            Appends = [.. log ?? [], new(TimeSpan.FromMilliseconds(end), 0, 8, 0)],
        });
        ulong[] path =
            [.. Enumerable.Range(0, 2).Select(i => AddressedRecord.NodeIdOf(world.Network.AddressOf(i).Text))];
        var body = new byte[Bytes];
        world.Later(500_000, () => world.Nodes[1]!.Node.State.Addressed.Receivers["test"] = record =>
        {
            var message = _messages[BitConverter.ToInt32(record.Body.Span)];
            message.ArrivedAt ??= world.Time / 1000;
            message.Copies++;
            return true;
        });
        foreach (var message in _messages) world.Later(message.At * 1000, () => Attempt(message, null));
        world.Run().Verify();

        void Attempt(Message message, AddressedMessageTicket? ticket)
        {
            var node = world.Nodes[0]!;
            ticket ??= new(message.TimeoutMs, message.TimeoutMs, node.Now);
            if (message.Copies > 0 || node.Now > ticket.ExpiresAt) return;
            BitConverter.TryWriteBytes(body, message.Number);
            var record = new AddressedRecord(0, path, "test", body.AsMemory(0, message.Size));
            node.Post(() => node.Node.SendAddressed([(record, ticket)], node.Time));
            node.Process.Run();
            var delayMs = ticket.PostponedMs ?? AddressedMessageTicket.MinRetryMs;
            delayMs += RetryCheckMs - ((node.Now + delayMs) % RetryCheckMs);
            world.Later(delayMs * 1000, () => Attempt(message, ticket));
        }
    }

    private sealed record Message(int Number, long At, int TimeoutMs, int Size)
    {
        public long? ArrivedAt { get; set; }

        public int Copies { get; set; }

        public bool IsInTime => ArrivedAt - At < TimeoutMs;
    }
}
