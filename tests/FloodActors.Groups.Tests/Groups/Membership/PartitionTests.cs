using System.Globalization;
using FloodActors.Wan;
using Xunit.Abstractions;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Real processes with a quorum on a partitioned network. <c>FLOOD_SHARED_CUTS</c> sets the number of partitions.
/// </summary>
public sealed class PartitionTests(ITestOutputHelper output) : InFolder
{
    private static readonly int Cuts =
        int.TryParse(Environment.GetEnvironmentVariable("FLOOD_SHARED_CUTS"), out var count) ? count : 1;

    private static readonly string[] Names = ["a", "b", "c"];
    private static readonly (int Region, int Number)[] Hosts = [(1, 1), (1, 2), (2, 1)];

    [WanFact]
    [Trait("Tier", "Integration")]
    public async Task With_a_quorum_the_minority_stops_before_the_majority_takes_over()
    {
        await using var network = await EmulatedWan.Create(2, 1);
        await using MemberProcess a = Start(network, 0), b = Start(network, 1), minority = Start(network, 2);
        MemberProcess[] majority = [a, b], all = [a, b, minority];
        await Task.WhenAll(all.Select(member => member.WhenJoinedAsync()));
        await Eventually.Holds(() => all.All(member => member.Started().Count > 50), "all members handle orders");
        for (var cut = 0; cut < Cuts; cut++)
        {
            network.Between(1, 2, line => line.IsCut = true);
            var oldToken = minority.Started().Max(call => call.FencingToken);
            await Eventually.Holds(
                () => majority.All(member => member.Started().Exists(call => call.FencingToken > oldToken)),
                "the majority takes over");
            var takenOverAt = majority.Min(
                member => member.Started().Where(call => call.FencingToken > oldToken).Min(call => call.At));
            var healedAt = Environment.TickCount64;
            network.Between(1, 2, line => line.IsCut = false);
            await Eventually.Holds(
                () => minority.Started().Exists(call => call.FencingToken > oldToken), "the minority works again");
            Assert.DoesNotContain(minority.Started(), call => call.At > takenOverAt && call.At < healedAt);
        }
        foreach (var member in all) member.Send("stop-publishing");
        await Eventually.Holds(() => all.All(member => member.Published().Contains(-1)), "publishing has stopped");
        var orders = all.SelectMany(member => member.Published()).Where(number => number >= 0).ToHashSet();
        await Eventually.Holds(
            () => orders.IsSubsetOf(all.SelectMany(member => member.Handled()).Select(call => call.Order)),
            "every order is handled");

        // A call that started around the cut is repeated with a higher fencing token.
        var repeated = all.SelectMany(member => member.Started()).GroupBy(call => call.Order)
            .Where(calls => calls.Count() > 1).Select(calls => calls.OrderBy(call => call.At).ToList()).ToList();
        Assert.All(repeated, calls => Assert.All(
            calls.Zip(calls.Skip(1)).Where(pair => pair.First.Node != pair.Second.Node),
            pair => Assert.True(pair.First.FencingToken < pair.Second.FencingToken)));
        output.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"{orders.Count} orders, {Cuts} cuts: {repeated.Count} started again"));
    }

    private MemberProcess Start(EmulatedWan network, int index)
    {
        var peers = Hosts.Take(index)
            .Select(host => MemberProgram.AddressOf(EmulatedWan.AddressOf(host.Region, host.Number)));
        var (region, number) = Hosts[index];
        var member = new MemberProcess(Names[index], Folder, string.Join(' ', peers))
        {
            Voters = Names, Host = EmulatedWan.AddressOf(region, number), FirstOrder = index * 10_000_000,
        };
        return member.Start(network.Command(region, number, member.Command));
    }
}
