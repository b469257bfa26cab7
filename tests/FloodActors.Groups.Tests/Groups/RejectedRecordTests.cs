using System.Text;
using Akka.Actor;
using Akka.Event;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Tests a consumer group member whose node rejects its coordination records because of a rate or size limit.
/// </summary>
public sealed class RejectedRecordTests : InFolder
{
    [Fact]
    public async Task Leaving_consumer_retries_a_rate_limited_completion_record_before_announcing_it_has_left()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var (started, release) = (new TaskCompletionSource(), new TaskCompletionSource());
        var consumer = await node.Orders.ConsumeAsync("billing", _ =>
        {
            started.SetResult();
            return release.Task;
        });
        await node.Orders.PublishAsync(new Order(1, ""));
        await started.Task.WaitAsync(Eventually.DefaultTimeout);

        // These records use up the 8 MiB that the topic allows in one second.
        var topic = node.Flood.Topic<byte[]>("$flood.shared");
        var sizes = Enumerable.Repeat(256 << 10, 32).Concat(Enumerable.Range(4, 14).Reverse().Select(bit => 1 << bit));
        await Task.WhenAll(sizes.Select(size => topic.AppendAsync(new byte[size])));
        release.SetResult();
        await consumer.DisposeAsync();

        var records = await node.Flood.ReadAsync(new FloodRange { Topic = "$flood.shared" })
            .Select(message => Encoding.UTF8.GetString(message.Body.Span)).ToListAsync();
        Assert.InRange(
            records.FindIndex(record => record.Contains("\"done\":", StringComparison.Ordinal)), 0,
            records.FindIndex(record => record.Contains("[],\"hasLeft\":true", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(0xE9, 2_000)]
    [InlineData(0xD83D, 1)]
    public async Task Dead_letter_is_recorded_even_if_its_reason_is_too_long_or_invalid_Unicode(int code, int count)
    {
        await using var node = new DurableNode("one", Folder) { MaxMessageSize = 2_048 }.Start();
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing", _ => throw new DeadLetterException("Refused: " + new string((char)code, count)));
        await node.Orders.PublishAsync(new Order(1, ""));

        await Eventually.HoldsAsync(
            async () => await node.Flood.ReadAsync(new FloodRange { Topic = "$flood.shared" })
                .AnyAsync(record => record.Body.Span.IndexOf("Refused: "u8) >= 0),
            "the dead letter is in the log");
        Assert.NotEqual(GroupState.Stopped, consumer.Status.State);
    }

    [Fact]
    public async Task Oversized_partition_assignment_logs_an_error_and_does_not_stop_the_consumer()
    {
        await using var node = new DurableNode(new string('n', 60), Folder) { MaxMessageSize = 1_024 }.Start();
        var errors = Inbox.Create(node.System);
        node.System.EventStream.SetLogLevel(LogLevel.ErrorLevel);
        node.System.EventStream.Subscribe(errors.Receiver, typeof(Error));
        await using var consumer = await node.Orders.ConsumeAsync(
            new string('g', 100), _ => Task.CompletedTask, new() { OrderingKeyVersion = new string('v', 200) });

        var error = (Error)await errors.ReceiveAsync(Eventually.DefaultTimeout);
        Assert.Contains("Raise flood.max-message-size", $"{error.Message}", StringComparison.Ordinal);
        Assert.Equal(GroupState.Rebalancing, consumer.Status.State);
    }

    [Fact]
    public async Task Batch_of_dead_letter_retry_requests_over_the_message_size_limit_is_split()
    {
        await using var node = new DurableNode("one", Folder) { MaxMessageSize = 4_096 }.Start();
        var isBroken = true;
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing", _ => Volatile.Read(ref isBroken) ? throw new DeadLetterException("No.") : Task.CompletedTask);
        for (var number = 0; number < 80; number++) await node.Orders.PublishAsync(new Order(number, ""));
        await Eventually.Holds(() => consumer.Status.DeadLetters == 80, "all orders are dead-lettered");
        Volatile.Write(ref isBroken, false);

        Assert.Equal(80, await consumer.DeadLetters.RetryAsync());
        await Eventually.Holds(
            () => consumer.Status is { DeadLetters: 0, IsHealthy: true }, "all messages are handled");
    }
}
