namespace FloodActors.Store.Tests;

/// <summary>Tests that a change to a stored dead-letter queue affects only the intended entries.</summary>
public sealed class DeadLetterStorageTests : StoreTestBase
{
    private readonly SampleData _data = new(1);

    [Theory]
    [InlineData(null, "orders"), InlineData("orders", null)]
    public void Commands_and_deletions_affect_only_their_own_message_and_subscription(string? topic, string? other)
    {
        var messages = _data.Messages(0, 4, size: 10);
        using var disk = Open();
        disk.Write(new WriteBatch
        {
            DeadLetters = [.. messages.SelectMany(message => new[] { Entry(message, topic), Entry(message, other) })],
        });
        disk.Write(new WriteBatch
        {
            DeadLetters = [Entry(messages[0], topic) with { Cause = DeadLetterCause.None }],
            DeadLetterCommands =
            [
                new("billing", topic, messages[1].Id, DeadLetterCause.None),
                new("billing", topic, messages[2].Id, DeadLetterCause.Asked),
            ],
        });

        Assert.Equal([2, 3], Positions(disk, new DeadLetterQuery("billing", topic)));
        Assert.Equal([2], Positions(disk, new DeadLetterQuery("billing", topic, DeadLetterCause.Asked)));
        Assert.Equal([3], Positions(disk, new DeadLetterQuery("billing", topic) { Position = 3 }));
        Assert.Equal(2, disk.Load().DeadLetters.CommandCount);

        disk.Write(new WriteBatch { DeadLetterCommands = [new("billing", topic, null, DeadLetterCause.None)] });
        Assert.Empty(Positions(disk, new DeadLetterQuery("billing", topic)));
        Assert.Equal([0, 1, 2, 3], Positions(disk, new DeadLetterQuery("billing", other, DeadLetterCause.Failed)));
    }

    [Fact]
    public void Queue_larger_than_a_page_is_read_in_order_without_repeats()
    {
        using var disk = Open();
        disk.Write(new WriteBatch { DeadLetters = [.. _data.Messages(0, 3, size: 600_000).Select(m => Entry(m))] });
        var query = new DeadLetterQuery("billing", null);

        Assert.Equal(2, Read(disk, query, from: 0).DeadLetters!.Messages.Count);
        Assert.Equal([0, 1, 2], Positions(disk, query));
    }

    [Fact]
    public void Poll_returns_the_queues_only_if_a_command_has_run_since_the_last_poll()
    {
        using var disk = Open();
        disk.Write(new WriteBatch
        {
            DeadLetters = [Entry(_data.Message(0))],
            DeadLetterCommands = [new("billing", null, null, DeadLetterCause.Asked)],
        });
        var poll = new DeadLetterQuery(null, null);

        var page = Read(disk, poll, from: 0);
        Assert.Equal(DeadLetterCause.Asked, Assert.Single(page.DeadLetters!.Metadata!).Cause);
        Assert.Null(Read(disk, poll, page.Next).DeadLetters!.Metadata);
    }

    private static DeadLetterEntry Entry(FloodMessage message, string? topic = null) =>
        new("billing", topic, DeadLetterKey.Of(message), DeadLetterCause.Failed) { Message = message };

    private static LogRangePage Read(IMessageStore disk, DeadLetterQuery query, long from) =>
        disk.Read(new LogRangeQuery(from, long.MaxValue) { DeadLetters = query });

    private static List<long> Positions(IMessageStore disk, DeadLetterQuery query)
    {
        var positions = new List<long>();
        for (var page = Read(disk, query, 0); page.Next > page.From; page = Read(disk, query, page.Next))
            positions.AddRange(page.DeadLetters!.Messages.Select(entry => entry.Which.Position));
        return positions;
    }
}
