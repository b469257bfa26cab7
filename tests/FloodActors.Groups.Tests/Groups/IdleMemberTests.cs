using System.Collections.Concurrent;

namespace FloodActors.Groups.Tests;

/// <summary>Tests work sharing on real nodes.</summary>
[Trait("Tier", "Integration")]
public sealed class IdleMemberTests : InFolder
{
    [Fact]
    public async Task Idle_member_starts_a_job_that_waits_for_a_blocked_member()
    {
        await using var first = new DurableNode("busy", Folder).Start();
        await using var second = new DurableNode("idle", Folder, first).Start();
        await using var busy = new BusyMember(first);
        await busy.JoinAsync();
        var started = new ConcurrentQueue<int>();
        await using var idle = await second.Orders.ConsumeAsync(
            "billing",
            order =>
            {
                started.Enqueue(order.Value.Number);
                return Task.CompletedTask;
            },
            BusyMember.Options);

        await busy.AssertSharesWorkAsync(() => started);
    }
}
