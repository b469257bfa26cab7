using System.Reflection;
using System.Runtime.CompilerServices;
using FloodActors.Log;

namespace FloodActors.Tests.Log;

public sealed class PackedMessageTests
{
    // Reflection makes the test fail if FloodMessage gains a field that packing does not preserve.
    private static readonly FieldInfo[] Fields =
        typeof(FloodMessage).GetFields(BindingFlags.Instance | BindingFlags.NonPublic);

    [Fact]
    public void Emptied_window_keeps_its_memory_for_reuse_within_its_limit()
    {
        var (random, log) = (new Random(1), new FloodLog());
        while (log.Next < 1000) log.Append(RandomMessage(random, log.Next), default);
        log.PackBefore(log.Next);
        while (log.First < log.Next) log.RemoveFirst();
        var spareBytes = log.SpareBytes;

        log.Append(RandomMessage(new Random(1), log.Next), default);
        log.PackBefore(log.Next);
        Assert.InRange(log.SpareBytes, 1, spareBytes - 1);

        log.TrimSpares(windowBytes: 0);
        Assert.Equal(0, log.SpareBytes);
    }

    [Fact]
    public void Refilled_window_reuses_its_chunks_of_every_size()
    {
        var queue = new PackedMessageQueue();
        FillAndEmpty(queue, count: 4000, payloadBytes: 200);

        var before = GC.GetAllocatedBytesForCurrentThread();
        FillAndEmpty(queue, count: 4000, payloadBytes: 200);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, queue.SpareBytes / 100);
    }

    [Fact]
    public void Chunks_that_are_too_small_for_longer_messages_are_replaced()
    {
        PackedMessageQueue used = new(), fresh = new();
        FillAndEmpty(used, count: 4000, payloadBytes: 200);

        FillAndEmpty(used, count: 10, payloadBytes: 10_000);
        FillAndEmpty(fresh, count: 10, payloadBytes: 10_000);

        Assert.Equal(fresh.SpareBytes, used.SpareBytes);
    }

    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    public void Log_returns_equal_messages_however_packing_and_removal_interleave(int seed)
    {
        var (random, log) = (new Random(seed), new FloodLog());
        List<FloodMessage> appended = [], read = [];
        for (var step = 0; step < 300; step++)
        {
            for (var i = random.Next(1, 40); i > 0; i--)
            {
                appended.Add(RandomMessage(random, log.Next));
                log.Append(appended[^1], default);
            }
            log.PackBefore(log.Next - random.Next(20));
            for (var i = 0; i < 10; i++) read.Add(log[random.NextInt64(log.First, log.Next)]);
            var end = step % 100 == 99 ? log.Next : Math.Min(log.Next, log.First + random.Next(30));
            while (log.First < end) log.RemoveFirst();
            log.RemoveMetadataBefore(log.First);
        }

        // Compare at the end, when the chunks have been reused.
        Assert.Contains(read, message => message != appended[(int)message.Position]);
        foreach (var field in Fields)
        {
            Assert.True(read.DistinctBy(field.GetValue).Count() > 1, $"The test does not vary {field.Name}.");
            Assert.All(read, one => Assert.Equal(ValueOf(field, appended[(int)one.Position]), ValueOf(field, one)));
        }
    }

    [Theory, InlineData(null), InlineData("prices: capacity = 5")]
    public void Catch_up_window_keeps_no_message_objects_alive(string? topicRule)
    {
        var node = new NodeStateHarness(s => s with
        {
            CatchUpWindow = TimeSpan.FromMinutes(15), MaxLag = 1 << 20, Topics = topicRule is null ? [] : [topicRule],
        });
        node.State.Disconnect(node.Connect("absent"), keep: true, node.Time.Now);
        var first = AppendMessages(node);

        GC.Collect();

        Assert.False(first.IsAlive);
        Assert.Equal("0", NodeStateHarness.TextOf(node.State.Log[0]));
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference AppendMessages(NodeStateHarness node)
    {
        node.Append("0");
        var first = new WeakReference(node.State.Log[0]);
        for (var i = 1; i < 200; i++) node.Append($"{i}");
        return first;
    }

    private static void FillAndEmpty(PackedMessageQueue queue, int count, int payloadBytes)
    {
        var message = new FloodMessage(
            default, PayloadKind.Bytes, new byte[payloadBytes], new Origin(1, "a", ""), position: 0, receivedTicks: 0,
            from: null, hops: 0, decoder: null);
        for (var i = 0; i < count; i++) queue.Enqueue(message);
        for (var i = 0; i < count; i++) queue.Dequeue();
    }

    private static object? ValueOf(FieldInfo field, FloodMessage message) =>
        field.GetValue(message) is ReadOnlyMemory<byte> bytes
            ? Convert.ToBase64String(bytes.Span) : field.GetValue(message);

    private static FloodMessage RandomMessage(Random random, long position)
    {
        var isLarge = random.Next(200) == 0;
        var payload = new byte[isLarge ? PackedMessageQueue.MaxPayloadBytes + random.Next(2) : random.Next(300)];
        random.NextBytes(payload);
        if (payload.Length >= PayloadPadding.Count && random.Next(2) == 0)
            PayloadPadding.Write([], random.NextInt64() << 1, payload.AsSpan(^PayloadPadding.Count));
        byte[]?[] headers =
            [null, new byte[MessageHeader.MaxLength], MessageHeader.Create(default, null, PayloadPadding.Count)];
        return new FloodMessage(
            new MessageId(1, (ulong)position), PayloadKind.Bytes, payload, new Origin((ulong)random.Next(3), "a", ""),
            position, random.NextInt64(), "peer", random.Next(3), decoder: null)
        {
            Header = headers[random.Next(headers.Length)],
            Number = random.NextInt64(), PublishedAtMs = -random.NextInt64(), IsLate = random.Next(2) == 0,
        };
    }
}
