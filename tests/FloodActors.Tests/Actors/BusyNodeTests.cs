using Akka.Actor;
using FloodActors.Actors;
using FloodActors.Ingest;
using FloodActors.Wire;

namespace FloodActors.Tests.Actors;

/// <summary>Tests a node that receives or publishes as fast as it can.</summary>
public sealed class BusyNodeTests
{
    private readonly FloodMailbox.Queue _mailbox = new(limit: 1, ActorRefs.Nobody);

    [Fact]
    public void Subscriber_gets_one_batch_for_each_queued_frame()
    {
        var request = new SubscriberBatchRequest(null!);
        Enqueue(1, 2, 3, request);
        for (var frame = 1; frame <= 3; frame++)
        {
            Assert.Same(request, Dequeue());
            Enqueue(request);
            Assert.Equal(frame, Dequeue());
        }
    }

    [Fact]
    public void Requests_of_subscribers_keep_their_order_with_commands()
    {
        var command = FloodCommand.ProcessAppends.Instance;
        object[] messages = [new SubscriberBatchRequest(null!), command, new SubscriberBatchRequest(null!), command];
        Enqueue(messages);
        Assert.Equal(messages, messages.Select(_ => Dequeue()).ToArray());
        Assert.False(_mailbox.HasMessages);
    }

    [Theory]
    [InlineData(1000, 5000, 0), InlineData(60_000, 100, InboundBacklogDetector.IntervalMs)]
    [InlineData(60_000, 5000, InboundBacklogDetector.MaxDeferralMs)]
    public void Announced_message_is_requested_only_after_a_backlog_or_a_timeout(int frame, int forMs, long expectedMs)
    {
        var node = new NodeStateHarness(_ => new FloodSettings { MaxLag = 128 << 20 });
        var (eager, lazy) = (node.Connect("eager", 10), node.Connect("lazy", 11));
        lazy.InitialSync.IsDone = true;
        node.ReceiveControl(lazy, NodeStateHarness.Ids(RecordType.Ids, "missing"));

        var ms = 0;
        for (; ms < 5000 && lazy.Outbox.Wants.Count == 0; ms += 5)
        {
            var batch = NodeStateHarness.Batch(new ReceivedRecord(
                RecordType.Message, new MessageId(1, (ulong)ms), PayloadKind.Bytes, 1, new byte[frame]));
            if (ms < forMs) node.State.Receive(eager, batch, node.Time);
            node.Advance(TimeSpan.FromMilliseconds(5));
        }

        Assert.InRange(ms, expectedMs, expectedMs + 100);
    }

    [Fact]
    public async Task Values_of_changing_sizes_survive_the_reuse_of_a_large_encode_buffer()
    {
        await using var local = new LocalOnlyActorSystem();
        var topic = Flood.Get(local.System).Topic<string[]>("texts");
        int[] sizes = [100_000, 10, 30_000, 200_000, 100_000];
        string[][] values = [.. sizes.Select((size, i) => new[] { $"{i}", new string((char)('a' + i), size) })];

        await Task.WhenAll(values.Select(value => topic.PublishAsync(value)));

        Assert.Equal(values, (await topic.Flood.DataAsync()).Messages.Select(one => topic.Codec.Decode(one.Body)));
    }

    private void Enqueue(params object[] messages)
    {
        foreach (var message in messages) _mailbox.Enqueue(ActorRefs.Nobody, new Envelope(message, ActorRefs.Nobody));
    }

    private object? Dequeue() => _mailbox.TryDequeue(out var envelope) ? envelope.Message : null;
}
