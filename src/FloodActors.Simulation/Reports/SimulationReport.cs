using System.Globalization;
using System.Text;

namespace FloodActors.Simulation;

/// <summary>The guarantees that a simulation checks. The README explains them.</summary>
public enum Guarantee
{
    /// <summary>A node delivers a message at most once.</summary>
    Once,

    /// <summary>Every node delivers every message, except those that an event reports as missing.</summary>
    Everywhere,

    /// <summary>Causal order: a message is delivered after the messages that its author had received.</summary>
    InOrder,

    /// <summary>Memory stays within the limits in the settings.</summary>
    Bounded,

    /// <summary>A message that does not reach a node is counted and raised as an event.</summary>
    NothingSilent,

    /// <summary>
    /// With N nodes and E links, a message costs at most 2E-N+1 transmissions. It is never sent back to the peer that
    /// supplied it.
    /// </summary>
    Cheap,

    /// <summary>A dead peer is noticed within peer-timeout; after a fault has ended, traffic resumes.</summary>
    Alive,

    /// <summary>Without faults, no node raises a warning event, and no operation waits for a timer.</summary>
    Prompt,
}

/// <summary>A violated guarantee.</summary>
/// <param name="Guarantee">The guarantee.</param>
/// <param name="Text">A description of the violation.</param>
/// <param name="At">The virtual time of the violation.</param>
public sealed record Violation(Guarantee Guarantee, string Text, TimeSpan At)
{
    /// <inheritdoc/>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Guarantee} at {At.TotalSeconds:0.000} s: {Text}");
}

/// <summary>
/// A guarantee did not hold in a simulation. The message contains everything that is needed to repeat the run.
/// </summary>
public sealed class GuaranteeBrokenException(string message) : Exception(message);

/// <summary>The result of a simulation.</summary>
public sealed record SimulationReport
{
    /// <summary>The seed of the run.</summary>
    public required ulong Seed { get; init; }

    /// <summary>A hash of all events. Identical runs have equal hashes.</summary>
    internal ulong TraceHash { get; init; }

    /// <summary>The first guarantee that did not hold; null when all did.</summary>
    public Violation? Broken { get; init; }

    /// <summary>The number of distinct messages that were appended.</summary>
    public long Messages { get; init; }

    /// <summary>How many times a node got a new message from a peer.</summary>
    public long Deliveries { get; init; }

    /// <summary>How many messages were sent over links.</summary>
    public long Transmissions { get; init; }

    /// <summary>How many times a message arrived at a node that already had it.</summary>
    public long Duplicates { get; init; }

    /// <summary>The number of messages that nodes skipped, and reported, because a peer lagged.</summary>
    public long Skipped { get; init; }

    /// <summary>The maximum number of hops of any delivery.</summary>
    public int Hops { get; init; }

    /// <summary>The longest time from an append to its last delivery.</summary>
    internal TimeSpan TimeToLast { get; init; }

    /// <summary>Delivery statistics for the whole run, or null for a run without the link protocol.</summary>
    internal DeliveryFigures? Whole { get; init; }

    /// <summary>
    /// Delivery statistics for the second half of the messages, by which time most broadcast trees have formed.
    /// </summary>
    internal DeliveryFigures? SecondHalf { get; init; }

    /// <summary>
    /// The time to repair routes: the maximum extra latency of a delivery, compared with sending every message over
    /// every link (plain flooding) under the same faults. Excludes messages from and to faulty nodes. Null if the run
    /// was not compared with plain flooding.
    /// </summary>
    internal TimeSpan? RepairTime { get; init; }

    /// <summary>
    /// The maximum extra latency that route repair caused for messages from and to the nodes that had a fault.
    /// </summary>
    internal TimeSpan? RepairTimeAtFault { get; init; }

    /// <summary>
    /// The number of key updates sent between regions. The first half of the key writes is a warm-up and is not
    /// counted.
    /// </summary>
    internal long ValueCrossings { get; init; }

    /// <summary>The longest queueing delay on a shared inter-region path, which heartbeats also experience.</summary>
    internal TimeSpan MaxQueueDelay { get; init; }

    /// <summary>The bytes sent over shared inter-region paths.</summary>
    internal long SharedBytes { get; init; }

    /// <summary>When each message arrived at each node. It is recorded only to compare two runs.</summary>
    internal MessageArrivalTimes? Times { get; init; }

    /// <summary>The peak size of any node's log, in messages.</summary>
    internal long PeakLogMessages { get; init; }

    /// <summary>The peak size of any node's log, in bytes.</summary>
    internal long PeakLogBytes { get; init; }

    /// <summary>Nodes alive at the end that had every message.</summary>
    public int NodesWithAll { get; init; }

    /// <summary>
    /// The number of frames, acknowledgements, pings and handshake messages sent. Each needs an Akka.Remote envelope.
    /// </summary>
    internal long LinkMessages { get; init; }

    /// <summary>The number of link messages lost through packet loss, partitions, crashes and full mailboxes.</summary>
    internal long FramesLost { get; init; }

    /// <summary>Retransmitted frames.</summary>
    internal long FramesResent { get; init; }

    /// <summary>The number of closed links by cause, counted at each end.</summary>
    internal IReadOnlyDictionary<LinkEnd, long> LinkEnds { get; init; } = new Dictionary<LinkEnd, long>();

    /// <summary>Events simulated.</summary>
    internal long Events { get; init; }

    /// <summary>Virtual time from the start to the end.</summary>
    public TimeSpan VirtualTime { get; init; }

    /// <summary>The real time spent creating the nodes, if measured separately.</summary>
    internal TimeSpan SetUpTime { get; init; }

    /// <summary>The real time of the run. Only real and CPU times differ between runs with the same options.</summary>
    internal TimeSpan RealTime { get; init; }

    /// <summary>The processor time of the run.</summary>
    internal TimeSpan CpuTime { get; init; }

    /// <summary>The average number of redundant copies that a node received for each new message.</summary>
    internal double DuplicatesPerDelivery => Deliveries == 0 ? 0 : (double)Duplicates / Deliveries;

    /// <summary>Events simulated in a second of processor time.</summary>
    internal double EventsPerSecond => Events / Math.Max(CpuTime.TotalSeconds, 1e-9);

    /// <summary>Throws if a guarantee was broken.</summary>
    /// <exception cref="GuaranteeBrokenException">A guarantee was broken.</exception>
    public SimulationReport Verify() =>
        Broken is null ? this : throw new GuaranteeBrokenException($"Seed {Seed}: {Broken}");

    /// <summary>
    /// Adds the route repair times, by comparing this run with a run that sent every message over every link.
    /// </summary>
    internal SimulationReport WithRepairTimes(SimulationReport flood, SimulationOptions options)
    {
        if (Times is null || flood.Times is null)
            throw new InvalidOperationException("Delivery times were not recorded.");
        var (others, atFault) = Times.MaxDelayBeyond(flood.Times, options.FaultyNodes);
        return this with { RepairTime = others, RepairTimeAtFault = atFault };
    }

    /// <summary>The report as a table.</summary>
    public override string ToString()
    {
        var text = new StringBuilder();
        foreach (var (name, value) in Rows()) text.Append(name.PadRight(26)).AppendLine(value);
        return text.ToString();
    }

    private static string Ms(TimeSpan time) => time.TotalMilliseconds.ToString("0.#", CultureInfo.InvariantCulture);

    private static string Of(double whole, double half, string format, string more) =>
        $"{whole.ToString(format, CultureInfo.InvariantCulture)}{more} "
        + $"({half.ToString(format, CultureInfo.InvariantCulture)} in the second half)";

    private IEnumerable<(string Name, string Value)> Rows()
    {
        var culture = CultureInfo.InvariantCulture;
        yield return ("seed", Seed.ToString(culture));
        yield return ("guarantees", Broken is null ? "all held" : $"BROKEN: {Broken}");
        yield return ("messages", Messages.ToString("N0", culture));
        yield return ("deliveries", Deliveries.ToString("N0", culture));
        yield return ("transmissions", Transmissions.ToString("N0", culture));
        yield return ("duplicates per delivery", DuplicatesPerDelivery.ToString("0.000", culture));
        if (Whole is { } whole && SecondHalf is { } half)
        {
            yield return ("payloads per delivery",
                Of(whole.PayloadsPerDelivery, half.PayloadsPerDelivery, "0.000", ""));
            if (whole.Crossings > 0)
                yield return ("sent to other regions", whole.Crossings.ToString("N0", culture)
                    + string.Create(culture, $" ({half.Crossings:N0} in the second half)"));
            yield return ("hops beyond the shortest",
                Of(whole.MeanExtraHops, half.MeanExtraHops, "0.000", $", {whole.MostExtraHops} at most"));
            yield return ("delay of a delivery",
                string.Create(culture, $"p50 {Ms(whole.MedianDelay)}, p99 {Ms(whole.Delay99)}, max ")
                + string.Create(culture, $"{Ms(whole.LongestDelay)} ms (second half {Ms(half.MedianDelay)}, ")
                + string.Create(culture, $"{Ms(half.Delay99)}, {Ms(half.LongestDelay)})"));
        }
        if (RepairTime is { } repair)
            yield return ("repair time", string.Create(
                culture,
                $"{Ms(repair)} ms longer than plain flooding; for faulty nodes "
                + $"{Ms(RepairTimeAtFault ?? default)} ms"));
        yield return ("skipped and reported", Skipped.ToString("N0", culture));
        yield return ("hops to the last node", Hops.ToString(culture));
        yield return ("time to the last node", string.Create(culture, $"{TimeToLast.TotalMilliseconds:0.###} ms"));
        yield return ("peak log", string.Create(culture, $"{PeakLogMessages:N0} messages, {PeakLogBytes:N0} bytes"));
        yield return ("nodes with everything", NodesWithAll.ToString("N0", culture));
        yield return ("link messages per delivery",
            ((double)LinkMessages / Math.Max(1, Deliveries)).ToString("0.000", culture));
        yield return ("link messages lost", FramesLost.ToString("N0", culture));
        yield return ("frames sent again", FramesResent.ToString("N0", culture));
        yield return ("virtual time", string.Create(culture, $"{VirtualTime.TotalSeconds:0.000} s"));
        yield return ("real time",
            string.Create(culture,
                $"{RealTime.TotalSeconds:0.000} s; {Events:N0} events in {CpuTime.TotalSeconds:0.000} s of one core, "
                + $"{EventsPerSecond:N0} a second"));
        yield return ("trace", TraceHash.ToString("x16", culture));
    }
}
