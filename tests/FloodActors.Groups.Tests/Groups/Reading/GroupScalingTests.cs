using System.Diagnostics;
using System.Text.Json;
using Xunit.Abstractions;

namespace FloodActors.Groups.Tests;

/// <summary>Compares the work of a node at one and at ten times the groups or stored messages.</summary>
[Trait("Tier", "Integration")]
public sealed class GroupScalingTests(ITestOutputHelper output) : InFolder
{
    [LinuxFact]
    public async Task Node_reads_its_log_once_for_all_groups_and_no_unrelated_messages_for_a_singleton()
    {
        var cost = await MeasureAsync("log");

        // The unrelated messages have grown by 18 MB. The store reads only the topic list of each of their rows.
        Assert.InRange(cost["singleton 10x read"], 0, cost["singleton 1x read"] + 2_000_000);
        Assert.InRange(cost["singleton 10x allocated"], 0, cost["singleton 1x allocated"] + 2_000_000);
        Assert.InRange(cost["groups 10x read"], 0, 2 * cost["groups 1x read"]);
        // The guard's timer can fire while the members stop, which divides the groups between two passes.
        Assert.InRange(cost["guard 10x read"], 0, 3 * cost["guard 1x read"]);
    }

    [LinuxFact]
    public async Task Hundred_groups_on_three_nodes_start_at_linear_cost_and_add_no_cost_to_other_jobs()
    {
        var cost = await MeasureAsync("groups");

        Assert.InRange(cost["start 10x allocated"], 0, 15 * cost["start 1x allocated"]);
        // The figures include the timers of the idle members.
        Assert.InRange(cost["jobs 10x allocated"], 0, 3 * cost["jobs 1x allocated"]);
        Assert.InRange(cost["jobs 10x threads"], 0, cost["jobs 1x threads"] + 50);
    }

    private async Task<Dictionary<string, long>> MeasureAsync(string scenario)
    {
        var figures = "";
        string[] arguments = [GetType().Assembly.Location, "cost", scenario, Folder];
        await using var program =
            new ChildProcess(new ProcessStartInfo("dotnet", arguments), line => figures = line, output.WriteLine);
        Assert.Equal(0, await program.WaitForExitAsync());
        await program.OutputEnded;
        output.WriteLine(figures);
        return JsonSerializer.Deserialize<Dictionary<string, long>>(figures)!;
    }
}
