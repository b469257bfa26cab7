using FloodActors.Wan;
using Xunit.Abstractions;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Tests a consumer group and a singleton task, both with a quorum, whose records wait behind the imports of three
/// processes on links of 4 Mbit/s.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class SaturatedLinkTests(ITestOutputHelper output) : InFolder
{
    /// <summary>At 16 kB each, these rows occupy a link for over six seconds.</summary>
    private const int Rows = 200;

    [WanFact]
    public async Task Kill_of_a_member_during_imports_loses_no_job_and_gives_no_key_or_singleton_two_owners()
    {
        await using var network = await EmulatedWan.Create(1, 1, 1);
        for (var region = 1; region <= 3; region++)
            network.Between(region, (region % 3) + 1, path => path.BytesPerSecond = 500_000);
        await using MemberProcess a = new("a", Folder, ""), b = new("b", Folder, ""), c = new("c", Folder, "");
        MemberProcess[] all = [a, b, c];
        await Task.WhenAll(all.Select(StartAsync));
        await Eventually.Holds(() => SingletonRuns().Any(), "a member runs the singleton task");

        foreach (var member in all) member.Send("publish");
        await Eventually.Holds(() => all.All(member => member.Published().Count >= 10), "jobs follow the imports");
        var leader = all.Single(member => member.Name == SingletonRuns().MaxBy(run => run.At).Node);
        await leader.KillAsync();
        var killedAt = Environment.TickCount64;
        output.WriteLine($"{Unhandled().Count()} jobs were waiting when {leader.Name} was killed");
        await Eventually.Holds(() => SingletonRuns().Any(run => run.At > killedAt), "another member runs the task");

        // Only the killed member's store has the jobs that were waiting behind its import.
        await StartAsync(leader);
        foreach (var member in all.Except([leader]))
        {
            member.Send("stop-publishing");
            await Eventually.Holds(() => member.Published().Contains(-1), $"{member.Name} has stopped publishing");
        }
        await Eventually.Holds(() => !Unhandled().Any(), "every job is handled");
        AssertOneOwnerAtATime(all, leader.Name, killedAt);

        IEnumerable<RecordedHandlerCall> SingletonRuns() =>
            all.SelectMany(member => member.Started()).Where(call => call.Order == ImportProgram.Singleton);

        IEnumerable<int> Unhandled() => all.SelectMany(member => member.Published()).Where(order => order > 0)
            .Except(all.SelectMany(member => member.Handled()).Select(call => call.Order));

        Task StartAsync(MemberProcess member)
        {
            var (region, files) = (Array.IndexOf(all, member) + 1, Path.Combine(Folder, member.Name));
            return member.Start(network.Command(
                region, 1, "dotnet", typeof(MemberProcess).Assembly.Location, "import", $"--Files={files}",
                $"--Rows={Rows}", $"--FirstOrder={region * 100_000}", $"--Flood:NodeName={member.Name}",
                $"--Flood:Hostname={EmulatedWan.AddressOf(region, 1)}", "--Flood:Port=4053",
                $"--Flood:Peers={EmulatedWan.AddressOf((region % 3) + 1, 1)}:4053", $"--Flood:Store:Path={files}.db"))
                .WhenJoinedAsync();
        }
    }

    private static void AssertOneOwnerAtATime(MemberProcess[] all, string killed, long killedAt)
    {
        var starts = all.SelectMany(member => member.Started()).OrderBy(call => call.At).ToList();
        var ends = all.SelectMany(member => member.Handled()).ToLookup(call => call with { At = 0 }, call => call.At);
        foreach (var calls in starts.GroupBy(call => ImportProgram.KeyOf(call.Order)))
        {
            foreach (var (earlier, later) in calls.Zip(calls.Skip(1)))
            {
                if (earlier.Node == later.Node) continue;
                var endedAt = ends[earlier with { At = 0 }].FirstOrDefault(
                    at => at >= earlier.At,
                    earlier.Node == killed && earlier.At <= killedAt ? killedAt : long.MaxValue);
                Assert.True(endedAt <= later.At, $"{later} started before {earlier} ended at {endedAt}.");
                Assert.True(earlier.FencingToken < later.FencingToken, $"{later} does not fence {earlier}.");
            }
        }
    }
}
