using System.Diagnostics;
using FloodActors.Compatibility;
using FloodActors.Jobs;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Tests a rolling upgrade under load: three consumer processes of the baseline are replaced, one at a time, by the
/// current build. Also tests work sharing and cancellation between the two.
/// </summary>
[Trait("Tier", "Integration")]
[Trait("Stage", "Compatibility")]
public sealed class GroupUpgradeTests(GroupUpgradeTests.BaselineMember baseline)
    : InFolder, IClassFixture<GroupUpgradeTests.BaselineMember>
{
    private const int InvalidOrder = -1;
    private const int OrdersPerProcess = 1_000_000;

    [BaselineTheory, InlineData(true), InlineData(false)]
    public async Task A_rolling_upgrade_loses_and_repeats_nothing_and_keeps_the_dead_letters(bool hasQuorum)
    {
        string[] voters = hasQuorum ? ["a", "b", "c"] : [];
        await using MemberProcess a = new("a", Folder, ""), b = new("b", Folder, ""), c = new("c", Folder, "");
        MemberProcess[] all = [a, b, c];
        var (firstOrder, started) = (InvalidOrder, new HashSet<MemberProcess>());
        foreach (var member in all) await StartAsync(member, [await baseline.Program]);
        await WhenWorkingAsync();

        foreach (var member in all)
        {
            await member.StopAsync();
            if (member == b) member.DeleteStore();
            await StartAsync(member, [typeof(UpgradeProgram).Assembly.Location, "upgrade"]);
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

    [BaselineFact]
    public async Task An_idle_member_of_the_baseline_gets_a_job_that_waits_for_a_blocked_member()
    {
        var program = await baseline.Program;
        await using var node = new DurableNode("busy", Folder).Start();
        await using var idle = new MemberProcess("idle", Folder, "");
        await using var busy = new BusyMember(node);
        await busy.JoinAsync();
        idle.Start(new ProcessStartInfo("dotnet", [program, idle.Name, Folder, node.Address, "0"]));
        idle.Send("stop-publishing");
        await idle.WhenJoinedAsync();

        await busy.AssertSharesWorkAsync(() => idle.Handled().Select(call => call.Order));
    }

    [BaselineFact]
    public async Task Owner_of_the_baseline_obeys_a_pause_and_a_cancellation()
    {
        var program = await baseline.Program;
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

        // The outcome is Requested if the owner confirms the request before it has recorded the job's end.
        Assert.True(
            result is { Outcome: JobCommandOutcome.Applied or JobCommandOutcome.Requested, UnconfirmedMembers: [] },
            result.Description);
        await web.Orders.PublishAsync(new Order(OrdersPerProcess + 1, "Ann"));
        await Eventually.Holds(
            () => old.Handled().Exists(call => call.Order == OrdersPerProcess + 1), "the key's next order is handled");
        Assert.DoesNotContain(old.Handled(), call => call.Order == OrdersPerProcess);
        Assert.Equal(JobState.Cancelled, (await web.Jobs().GetStatusAsync(id)).State);
    }

    /// <summary>Builds <see cref="UpgradeProgram"/> against the baseline on first use.</summary>
    public sealed class BaselineMember : InFolder
    {
        public Task<string> Program => field ??= BaselineProgram.BuildAsync(
            Folder, $"{typeof(UpgradeProgram).FullName}.{nameof(UpgradeProgram.RunAsync)}",
            [Repository.Beside("UpgradeProgram.cs"), Repository.Beside("../DurableNode.cs")],
            "FloodActors.Together", "FloodActors.Store");
    }
}
