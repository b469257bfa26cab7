using System.Diagnostics;
using FloodActors.Simulation;
using Xunit.Abstractions;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// Runs randomly generated simulations (schedules). The default test tier runs 500 seeds with continuous faults and the
/// integration tier 10,000; each other fault profile gets a tenth as many. FLOOD_SCHEDULES and FLOOD_FIRST_SEED
/// override the count and the first seed. A failure prints its seed and the minimized schedule. To run one seed, set
/// FLOOD_FIRST_SEED=n FLOOD_SCHEDULES=1.
/// </summary>
public sealed class RandomScheduleTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(Weather.Rough), InlineData(Weather.Passing), InlineData(Weather.Good)]
    public void No_schedule_of_a_small_sample_breaks_a_guarantee(Weather weather) => RunSchedules(weather, 200);

    [Theory]
    [Trait("Tier", "Integration")]
    [InlineData(Weather.Rough), InlineData(Weather.Passing), InlineData(Weather.Good)]
    public void No_random_schedule_breaks_a_guarantee(Weather weather) => RunSchedules(weather, 10_000);

    [Theory]
    [InlineData(91012091)] // an append equals a message that the node has dropped as surplus history
    [InlineData(91014100)] // a peer lacks a message that the node has dropped as surplus history
    [InlineData(91002897), InlineData(91010207), InlineData(91030831)] // surplus history crosses a link again
    [InlineData(92008164)] // one peer offers history that equals a new message from another peer
    [InlineData(9304786)] // a response that equals an earlier message overtakes the history of its link
    [InlineData(4452), InlineData(4568)] // a node stores messages while its wall clock is set back, and restarts
    [InlineData(5274), InlineData(6052), InlineData(8086)] // a message from a node's downtime is too large for it
    [InlineData(3730)] // a message from a node's downtime is deleted between its offer and the request
    [InlineData(7518)] // only peers that did not know a node's previous run can supply what it has missed
    [InlineData(4284)] // an announced value equals another origin's message, whose predecessor a restarted node lacks
    [InlineData(91000249)] // a link comes up while a leaving node has paused its intake
    [InlineData(91002109)] // a leaving node evicts a tombstone between two links to a peer
    [InlineData(91033257)] // a durable subscription stops within a batch that retention has deleted from the store
    public void Schedule_with_a_rare_interleaving_breaks_no_guarantee(ulong seed) =>
        Simulator.Run(RandomSchedule.Create(seed, Weather.Rough)).Verify();

    [Theory]
    [Trait("Tier", "Integration")]
    [InlineData(Weather.Rough), InlineData(Weather.Passing), InlineData(Weather.Good)]
    public void Fast_path_for_idle_timer_ticks_does_not_change_the_sequence_of_simulated_events(Weather weather)
    {
        for (var seed = 1UL; seed <= 400; seed++)
        {
            var options = RandomSchedule.Create(seed, weather);
            var (usual, neverIdle) = (Simulator.Run(options), Simulator.Run(options, new DisablesIdleTickFastPath()));
            Assert.True(usual.TraceHash == neverIdle.TraceHash, $"The traces of seed {seed} differ.");
        }
    }

    private void RunSchedules(Weather weather, int defaultCount)
    {
        var first = ulong.Parse(Environment.GetEnvironmentVariable("FLOOD_FIRST_SEED") ?? "1");
        var schedules = Environment.GetEnvironmentVariable("FLOOD_SCHEDULES") is { } text
            ? int.Parse(text) : defaultCount;
        var count = weather == Weather.Rough ? schedules : (schedules + 9) / 10;
        var watch = Stopwatch.StartNew();
        var failures = new List<string>();
        var (events, deliveries, skipped, lost, resent) = (0L, 0L, 0L, 0L, 0L);
        for (var seed = first; seed < first + (ulong)count && failures.Count < 5; seed++)
        {
            var options = RandomSchedule.Create(seed, weather);
            var report = Simulator.Run(options);
            events += report.Events;
            deliveries += report.Deliveries;
            skipped += report.Skipped;
            lost += report.FramesLost;
            resent += report.FramesResent;
            if (report.Broken is null) continue;
            var (smaller, broken) = Shrinker.Shrink(options);
            failures.Add(
                $"seed {seed}: {report.Broken}\n  shrunk: {broken.Broken}\n  {RandomSchedule.Describe(smaller)}\n  "
                + $"{string.Join(", ", smaller.Appends.Take(20))}");
        }
        output.WriteLine(
            $"{weather}: {count} schedules from seed {first} in {watch.Elapsed.TotalSeconds:0.0} s: "
            + $"{events:N0} events, {deliveries:N0} deliveries, {skipped:N0} skipped, "
            + $"{lost:N0} link messages lost, {resent:N0} frames resent");
        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
    }

    /// <summary>
    /// Forces every timer tick to do its full work, bypassing the simulator's fast path for idle nodes.
    /// </summary>
    private sealed class DisablesIdleTickFastPath : Mutation
    {
        public override void Ticking(SimNode node) => node.Node.Forget(this);
    }
}
