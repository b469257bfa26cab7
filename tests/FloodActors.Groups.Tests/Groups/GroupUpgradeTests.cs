using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using FloodActors.Compatibility;
using FloodActors.Jobs;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Tests a rolling upgrade under load: three consumer processes of an earlier release are replaced, one at a time, by
/// the current build. Also tests work sharing between the two.
/// </summary>
[Trait("Tier", "Integration")]
[Trait("Stage", "Compatibility")]
public sealed class GroupUpgradeTests(GroupUpgradeTests.EarlierReleaseConsumerFixture earlier)
    : InFolder, IClassFixture<GroupUpgradeTests.EarlierReleaseConsumerFixture>
{
    private const int InvalidOrder = -1;
    private const int OrdersPerProcess = 1_000_000;

    /// <summary>The release that defined the format of the groups' records always runs.</summary>
    public static TheoryData<string, bool> Upgrades
    {
        get
        {
            var upgrades = new TheoryData<string, bool> { { "0.2.0-main.3", true }, { "0.2.0-main.3", false } };
            foreach (var release in Release.Selected.Where(release => release.Version == "0.2.0-main.4"))
            {
                upgrades.Add(release.Version, true);
                upgrades.Add(release.Version, false);
            }
            return upgrades;
        }
    }

    [ReleaseTheory]
    [MemberData(nameof(Upgrades))]
    public async Task A_rolling_upgrade_loses_and_repeats_nothing_and_keeps_the_dead_letters(
        string version, bool hasQuorum)
    {
        string[] voters = hasQuorum ? ["a", "b", "c"] : [];
        await using MemberProcess a = new("a", Folder, ""), b = new("b", Folder, ""), c = new("c", Folder, "");
        MemberProcess[] all = [a, b, c];
        var (firstOrder, started) = (InvalidOrder, new HashSet<MemberProcess>());
        foreach (var member in all) await StartAsync(member, [await earlier.AssemblyOf(version)]);
        await WhenWorkingAsync();

        foreach (var member in all)
        {
            await member.StopAsync();
            if (member == b) member.DeleteStore();
            await StartAsync(member, [typeof(ShareProgram).Assembly.Location, "share"]);
            await WhenWorkingAsync();
        }
        foreach (var member in all) member.Send("stop-publishing");
        await Eventually.Holds(
            () => all.All(member => member.Published().Count(order => order == int.MinValue) == 2), "publishing ends");
        await using var observer = new DurableNode("observer", Folder, AddressOf(a)).Start();
        await Eventually.HoldsAsync(
            async () => await observer.Flood.GetGroupsAsync() is [{ Lag: 0, DeadLetters: 1 }]
                && !Published().Except(Handled()).Any(),
            "every valid order is handled, and the invalid one is dead-lettered");
        await Task.WhenAll(all.Select(member => member.StopAsync()));

        Assert.Equal(Published(), Handled());

        List<int> Published() => [.. all.SelectMany(member => member.Published()).Where(order => order >= 0).Order()];

        List<int> Handled() => [.. all.SelectMany(member => member.Handled()).Select(call => call.Order).Order()];

        string AddressOf(MemberProcess member) => File.ReadAllText(Path.Combine(Folder, $"{member.Name}.address"));

        Task StartAsync(MemberProcess member, string[] program)
        {
            var peers = string.Join(' ', started.Where(other => other != member).Select(AddressOf));
            var start =
                new ProcessStartInfo("dotnet", [.. program, member.Name, Folder, peers, $"{firstOrder}", .. voters]);
            started.Add(member);
            firstOrder += OrdersPerProcess;
            return member.Start(start).WhenJoinedAsync();
        }

        Task WhenWorkingAsync()
        {
            var since = Environment.TickCount64;
            return Eventually.Holds(
                () => all.All(member => member.Handled().Count(call => call.At > since) >= 30),
                "all members handle orders");
        }
    }

    /// <summary>This release is the last one that neither shares work nor reports its load.</summary>
    [ReleaseFact]
    public async Task An_idle_member_of_an_earlier_release_gets_a_job_that_waits_for_a_blocked_member()
    {
        var program = await earlier.AssemblyOf("0.2.0-main.10");
        await using var node = new DurableNode("busy", Folder).Start();
        await using var idle = new MemberProcess("idle", Folder, "");
        await using var busy = new BusyMember(node);
        await busy.JoinAsync();
        idle.Start(new ProcessStartInfo("dotnet", [program, idle.Name, Folder, node.Address, "0"]));
        idle.Send("stop-publishing");
        await idle.WhenJoinedAsync();

        await busy.AssertSharesWorkAsync(() => idle.Handled().Select(call => call.Order));
    }

    /// <summary>This release is the last one that records no outcome and cannot cancel.</summary>
    [ReleaseFact]
    public async Task Owner_of_an_earlier_release_is_named_by_a_cancellation_and_leaves_its_job_finished()
    {
        var program = await earlier.AssemblyOf("0.2.0-main.11");
        await using var web = new DurableNode("web", Folder).Start();
        await using var old = new MemberProcess("old", Folder, "");
        old.Start(new ProcessStartInfo("dotnet", [program, old.Name, Folder, web.Address, "0"]));
        old.Send("stop-publishing");
        await old.WhenJoinedAsync();
        await Eventually.HoldsAsync(
            async () => await web.Flood.GetGroupsAsync() is [{ Members: [_] }], "the member is reachable");
        await web.Flood.PauseGroupAsync("billing");
        var id = await web.Orders.PublishAsync(new Order(OrdersPerProcess, "Ann"));

        var result = await web.Jobs().CancelAsync(id);
        await web.Flood.ResumeGroupAsync("billing");

        Assert.True(result is { Outcome: JobCommandOutcome.Requested, UnconfirmedMembers: ["old"] });
        Assert.DoesNotContain("will not start again", result.Description);
        Assert.Contains("old runs an earlier release", result.Status!.Note);
        var ended = await JobCommandTests.WhenAsync(web, id, job => job.HasEnded);
        Assert.True(ended is { State: JobState.Finished, Node: "old" });
    }

    /// <summary>Builds <see cref="ShareProgram"/> against an earlier release on first use.</summary>
    public sealed class EarlierReleaseConsumerFixture : InFolder
    {
        private readonly ConcurrentDictionary<string, Task<string>> _assemblies = new();

        public Task<string> AssemblyOf(string version) => _assemblies.GetOrAdd(version, BuildAsync);

        private async Task<string> BuildAsync(string version)
        {
            var release = await Release.Built(version);
            var folder = Directory.CreateDirectory(Path.Combine(Folder, version)).FullName;
            foreach (var source in new[] { "ShareProgram.cs", "../DurableNode.cs" })
                File.Copy(Repository.Beside(source), Path.Combine(folder, Path.GetFileName(source)));
            await File.WriteAllTextAsync(
                Path.Combine(folder, "Program.cs"), "await FloodActors.Groups.Tests.ShareProgram.RunAsync(args);");
            return await ProgramOfRelease.BuildAsync(release, folder, "FloodActors.Together", "FloodActors.Store");
        }
    }
}
