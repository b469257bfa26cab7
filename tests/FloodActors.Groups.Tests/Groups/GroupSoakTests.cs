using System.Diagnostics;
using System.Globalization;
using FloodActors.Groups.Records;
using Xunit.Abstractions;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Real processes under load go through every kind of deployment and failure. By default each kind happens once.
/// <c>FLOOD_GROUP_SOAK_MINUTES</c> continues with random ones for that long, and <c>FLOOD_GROUP_SOAK_SEED</c> varies
/// them. <c>FLOOD_GROUP_SOAK_NO_QUORUM=1</c> runs the group without a quorum. All stores keep messages for one minute,
/// so retention runs throughout a longer test, and the group is sometimes scaled to zero for longer than that.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class GroupSoakTests(ITestOutputHelper output) : InFolder
{
    /// <summary>
    /// A message that a member finishes this shortly before it fails may be redelivered, because the other members may
    /// not have been told yet. The value allows for a loaded machine.
    /// </summary>
    private const long UnreportedMs = 2_000;

    /// <summary>A member that is cut off continues its calls for as long as its lease lasts.</summary>
    private const long LeaseMs = 3_000;

    private const int InvalidOrders = 3;

    private static readonly TimeSpan KeepFor = TimeSpan.FromMinutes(1);

    private static readonly string[] Voters = Setting("NO_QUORUM") == 1 ? [] : ["a", "b", "c"];

    private readonly List<(string Node, long From, long To)> _failures = [];

    private enum GroupDisruptionKind
    {
        RollingDeployment,
        Kill,
        Pause,
        Partition,
        ScaleToZero,
    }

    [LinuxFact]
    public async Task Group_under_faults_loses_no_message_and_repeats_only_those_handled_just_before_a_failure()
    {
        var (random, duration) = (new Random(Setting("SEED")), TimeSpan.FromMinutes(Setting("MINUTES")));
        await using var producer = new DurableNode("producer", Folder) { KeepFor = KeepFor }.Start();
        await producer.Flood.NodesAsync();
        await using MemberProcess a = Member("a"), b = Member("b"), c = Member("c");
        MemberProcess[] all = [a, b, c];
        await Task.WhenAll(all.Select(member => member.Start().WhenJoinedAsync()));
        for (var i = 1; i <= InvalidOrders; i++) await producer.Orders.PublishAsync(new Order(-i, "invalid"));
        await using var publisher = new OrderPublisher(producer);

        var (steps, elapsed, outages) = (Enum.GetValues<GroupDisruptionKind>(), Stopwatch.StartNew(), 0);
        for (var i = 0; i < steps.Length || elapsed.Elapsed < duration; i++)
        {
            await WhenWorkingAsync(all);
            await Eventually.Holds(
                () => all.DistinctBy(one => one.LastHandled()!.Value.FencingToken).Count() == 1,
                "all members work in one generation");
            var (step, member) =
                (steps[i < steps.Length ? i : random.Next(steps.Length)], all[random.Next(all.Length)]);
            output.WriteLine($"{Environment.TickCount64}: {step}, {member.Name}, after {publisher.Count} orders");
            try
            {
                var outlastsRetention = step == GroupDisruptionKind.ScaleToZero && outages++ % 8 == 1;
                await RunAsync(step, member, all, publisher, outlastsRetention ? KeepFor * 1.5 : TimeSpan.Zero);
            }
            catch
            {
                foreach (var one in all) output.WriteLine($"{one.LastHandled()}: {one.Status}");
                throw;
            }
        }
        await publisher.DisposeAsync();
        await Eventually.HoldsAsync(
            async () => await producer.Flood.GetGroupsAsync() is [{ Lag: 0, Members.Count: 3 }]
                && all.SelectMany(member => member.Handled()).DistinctBy(call => call.Order).Count() == publisher.Count,
            "every order is handled");

        var repeated = all.SelectMany(member => member.Handled()).GroupBy(call => call.Order)
            .Where(calls => calls.Count() > 1).ToList();
        var oldest = await producer.Orders.ReadAsync().FirstAsync();
        output.WriteLine(
            $"{publisher.Count} orders, {repeated.Count} repeated; the oldest stored is {oldest.Value.Number}");
        if (duration >= 5 * KeepFor) Assert.True(oldest.Value.Number > 0, "Retention has deleted nothing.");
        // The failed member's completion can be the later one: a paused call finishes after the takeover.
        Assert.All(repeated, calls => Assert.InRange(calls.Count(call => !IsAtFailure(call)), 0, 1));
        Assert.Equal(InvalidOrders, (await producer.Flood.GroupDeadLetters("orders", "billing").ListAsync()).Count);

        MemberProcess Member(string name) => new(name, Folder, producer.Address) { Voters = Voters };
    }

    private static int Setting(string name) => int.TryParse(
        Environment.GetEnvironmentVariable($"FLOOD_GROUP_SOAK_{name}"), CultureInfo.InvariantCulture, out var value)
            ? value : 0;

    /// <summary>
    /// Waits until each member has handled another message, with a fencing token of at least <c>minToken</c>.
    /// </summary>
    private static Task WhenWorkingAsync(IEnumerable<MemberProcess> members, long minToken = 0)
    {
        var since = Environment.TickCount64;
        return Task.WhenAll(members.Select(member => Eventually.Holds(
            () => member.LastHandled() is { } call && call.At > since && call.FencingToken >= minToken,
            $"{member.Name} works")));
    }

    private bool IsAtFailure(RecordedHandlerCall call) =>
        _failures.Exists(failure => failure.Node == call.Node && failure.From <= call.At && call.At <= failure.To);

    private async Task RunAsync(
        GroupDisruptionKind step, MemberProcess member, MemberProcess[] all, OrderPublisher publisher,
        TimeSpan minOutage)
    {
        var (others, now) = (all.Where(other => other != member), Environment.TickCount64);
        var takeoverToken = all.Max(one => one.LastHandled()!.Value.FencingToken) + 1;
        switch (step)
        {
            case GroupDisruptionKind.RollingDeployment:
                foreach (var next in all)
                {
                    await next.StopAsync();
                    next.DeleteStore();
                    await next.Start().WhenJoinedAsync();
                    await WhenWorkingAsync([next]);
                }
                break;
            case GroupDisruptionKind.Kill:
                await member.KillAsync();
                _failures.Add((member.Name, now - UnreportedMs, Environment.TickCount64));
                await member.Start().WhenJoinedAsync();
                break;
            case GroupDisruptionKind.Pause:
                member.Pause();
                await WhenWorkingAsync(others, takeoverToken);
                member.Resume();
                _failures.Add((member.Name, now - UnreportedMs, Environment.TickCount64 + UnreportedMs));
                break;
            case GroupDisruptionKind.Partition:
                member.Send("isolate");
                _failures.Add((member.Name, now - UnreportedMs, now + UnreportedMs + LeaseMs));
                await WhenWorkingAsync(others, takeoverToken);
                member.Send("reconnect");
                break;
            default:
                await Task.WhenAll(all.Select(one => one.StopAsync()));
                var (published, outage) = (publisher.Count, Stopwatch.StartNew());
                await Eventually.Holds(
                    () => publisher.Count > published + 300 && outage.Elapsed >= minOutage, "a backlog has built up");
                foreach (var one in all) one.DeleteStore();
                await Task.WhenAll(all.Select(one => one.Start().WhenJoinedAsync()));
                break;
        }
    }
}
