using System.Security.Cryptography;
using FloodActors.Nodes;
using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests.Attacks;

/// <summary>Attacks on the node's memory. The heap is measured, so these tests must run alone.</summary>
[Collection(HeapMeasuringTestCollection.Name)]
[Trait("Tier", "Integration")]
public sealed class MemoryExhaustionAttackTests(AttackedNodeFixture attack) : IClassFixture<AttackedNodeFixture>
{
    private TestNode Node { get; } = attack.Begin();

    [Fact]
    public async Task Payload_that_claims_gigabytes_is_undecodable_and_allocates_little()
    {
        var link = await attack.Connect("bomb");
        var before = GC.GetTotalAllocatedBytes();
        byte[][] bombs = [[9, 0xFF, 0xFF, 0xFF, 0x7F], [7, 255, 0, 0, 0, 0x40], [252, 8, 0, 0, 0, 0x40]];
        foreach (var bomb in bombs)
            link.Frame(HostilePeer.Records(new LinkRecord(LinkSamples.Message(bomb, kind: PayloadKind.Object))));
        link.Frame(HostilePeer.Records(HostilePeer.Text(link.Name)));
        await Eventually.Holds(() => Node.Received.Contains(link.Name), "the next valid message is delivered");
        Assert.Equal(
            bombs.Length,
            Node.Events.OfType<MessageUndecodable>().Count(e => e.Message.From == link.Name && e.Reason.Length > 0));
        Assert.InRange(GC.GetTotalAllocatedBytes() - before, 0, 100 << 20);
        await attack.AssertClosesCleanly(link);
    }

    [Fact]
    public async Task Peer_that_ignores_flow_control_uses_bounded_memory_and_does_not_affect_other_peers()
    {
        var link = await attack.Connect("storm");
        var before = GC.GetTotalMemory(forceFullCollection: true);
        var body = new byte[50_000];
        var answers = new List<Task<AppendResult>>();
        for (var i = 1; i <= 600; i++)
        {
            RandomNumberGenerator.Fill(body.AsSpan(0, 16));
            link.Frame(i, HostilePeer.Records(new LinkRecord(LinkSamples.Message(body))));
            if (i % 100 == 0) answers.Add(attack.Honest.Flood.AppendAsync($"{link.Name} {i}"));
        }
        foreach (var answer in answers) Assert.IsType<Appended>(await answer);
        await Eventually.Holds(
            () => Node.Received.Contains($"{link.Name} 600"), "the honest peer's messages arrive during the storm");
        // The link ends in every case: the node either disconnects the sender or times it out after the storm.
        await Eventually.Holds(
            () => Node.Events.OfType<PeerDisconnected>().Any(e => e.Peer == link.Name), "the attacker is disconnected");
        await attack.AssertUnharmed();
        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, 40 << 20);
    }

    [Fact]
    public async Task Endless_id_announcements_use_bounded_memory_and_end_the_link()
    {
        var link = await attack.Connect("ids");
        var before = GC.GetTotalMemory(forceFullCollection: true);
        var ids = new byte[LinkRecord.MaxIds * LinkRecord.AnnouncementSize];
        for (var i = 0; i < 500; i++)
        {
            RandomNumberGenerator.Fill(ids);
            link.Frame(HostilePeer.Records(LinkSamples.Control(RecordType.Ids, ids)));
        }
        await Eventually.Holds(
            () => Node.Events.OfType<PeerDisconnected>().Any(e => e.Peer == link.Name), "the attacker is disconnected");
        await attack.AssertUnharmed();
        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, 20 << 20);
    }
}
