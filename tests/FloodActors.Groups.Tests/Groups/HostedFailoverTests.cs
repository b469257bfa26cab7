using System.Diagnostics;
using Xunit.Abstractions;

namespace FloodActors.Groups.Tests;

/// <summary>Tests the failover of a singleton task between three processes that use <c>AddFloodNode</c>.</summary>
[Trait("Tier", "Integration")]
public sealed class HostedFailoverTests(ITestOutputHelper output) : InFolder
{
    /// <summary>
    /// The peer timeout exceeds the test's own, so only the closed connections can reveal the death. The members dial
    /// each other in a ring, so that the leader has dialled one of its peers and accepted the other.
    /// </summary>
    [Fact]
    public async Task Killed_leader_is_replaced_without_waiting_for_the_peer_timeout()
    {
        await using MemberProcess a = new("a", Folder, ""), b = new("b", Folder, ""), c = new("c", Folder, "");
        var (leader, round) = await StartAsync([a, b, c], "--Flood:PeerTimeout=10m");

        var killedAt = Environment.TickCount64;
        await leader.KillAsync();

        var takeover = await WhenTakenOverAsync([a, b, c], round);
        output.WriteLine($"{takeover.Node} took over from {leader.Name} after {takeover.At - killedAt} ms");
    }

    [Fact]
    public async Task Leader_whose_thread_pool_is_blocked_is_cancelled_before_another_member_takes_over()
    {
        await using MemberProcess a = new("a", Folder, ""), b = new("b", Folder, ""), c = new("c", Folder, "");
        var (leader, round) = await StartAsync([a, b, c], "--Voters=a,b,c");

        leader.Send("block");

        var takeover = await WhenTakenOverAsync([a, b, c], round);
        Assert.Contains(leader.Handled(), fired => fired.FencingToken == round.FencingToken && fired.At <= takeover.At);
    }

    private static async Task<RecordedHandlerCall> WhenTakenOverAsync(MemberProcess[] all, RecordedHandlerCall round)
    {
        await Eventually.Holds(() => Later().Any(), "another member runs the task");
        return Later().MinBy(later => later.At);

        IEnumerable<RecordedHandlerCall> Later() => all.SelectMany(member => member.Started())
            .Where(later => later.Node != round.Node && later.FencingToken > round.FencingToken);
    }

    private async Task<(MemberProcess Leader, RecordedHandlerCall Round)> StartAsync(
        MemberProcess[] all, string setting)
    {
        var ports = Array.ConvertAll(all, _ => FreePort.Next());
        await Task.WhenAll(all.Select((member, i) => member.Start(new ProcessStartInfo(
            "dotnet",
            [
                typeof(MemberProcess).Assembly.Location, "singleton", $"--Files={Path.Combine(Folder, member.Name)}",
                $"--Flood:NodeName={member.Name}", $"--Flood:Port={ports[i]}", "--Flood:MessageId=sequence",
                $"--Flood:Peers=127.0.0.1:{ports[(i + 1) % all.Length]}", setting,
                $"--Flood:Store:Path={Path.Combine(Folder, member.Name)}.db",
            ])).WhenJoinedAsync()));
        MemberProcess[] running = [];
        await Eventually.Holds(
            () => (running = Array.FindAll(all, one => one.Started().Count > one.Handled().Count)).Length == 1,
            "one member runs the task");
        return (running[0], running[0].Started()[^1]);
    }
}
