using System.Collections.Concurrent;
using System.Diagnostics;
using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

public sealed class LargeGroupHeadersTests : InFolder
{
    [Theory]
    [InlineData(8000), InlineData(10)]
    public async Task Repeated_outbox_append_is_one_job_whose_context_survives_a_restart_and_dead_lettering(int size)
    {
        var headers = new Dictionary<string, string> { ["token"] = new('h', size) };
        var options = new AppendOptions { Idempotent = true, Until = DurabilityLevel.OnDisk, Headers = headers };
        var baggage = new string('b', 8000);
        await using (var first = Start("one"))
        {
            using var request = new Activity("request").AddBaggage("long", baggage).Start();
            await first.Orders.AppendAsync(new Order(1, ""), options).OrThrow();
        }

        await using var node = Start("one");
        var again = options with { Headers = new Dictionary<string, string> { ["token"] = "another" } };
        Assert.False((await node.Orders.AppendAsync(new Order(1, ""), again).OrThrow()).IsNew);
        var calls = new ConcurrentQueue<FloodMessage>();
        await using var consumer = await node.Orders.ConsumeAsync("billing", order =>
        {
            calls.Enqueue(order.Message);
            return calls.Count == 1 ? throw new DeadLetterException("The first attempt gives up.") : Task.CompletedTask;
        });

        await using var other = Start("other", node.Address);
        await using var values = await GroupValueDto.TopicOf(other.Flood).MapAsync();
        await Eventually.Holds(() => values.Values.Any(v => v.DeadLetter is not null), "the dead letter is replicated");
        var replicated = values.Values.Single(v => v.DeadLetter is not null).DeadLetter!;
        // An earlier release imports only this part. Baggage must not stop it, and headers must not be left out.
        var exported = MessageCopyCodec.Decode(other.Flood, replicated.Message, 0);
        Assert.Equal(size == 10, exported.Header!.Length <= MessageHeader.MaxLength);

        await Eventually.Holds(() => consumer.Status.DeadLetters == 1, "the order is dead-lettered");
        await consumer.DeadLetters.RetryAsync();
        await Eventually.Holds(() => calls.Count == 2, "the dead letter is retried");
        foreach (var message in calls.Append(MessageCopyStore.Import(other.Flood, replicated)))
        {
            Assert.Equal(headers, message.Headers);
            Assert.Equal($"long={baggage}", MessageHeader.BaggageOf(message.Header));
        }
    }

    private DurableNode Start(string name, params string[] peers) =>
        new DurableNode(name, Folder, peers) { IdMode = MessageIdMode.Content, IsTraced = true }.Start();
}
