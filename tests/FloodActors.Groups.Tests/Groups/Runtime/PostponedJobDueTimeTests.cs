using System.Diagnostics.Metrics;
using Microsoft.Data.Sqlite;

namespace FloodActors.Groups.Tests;

/// <summary>Tests the due times of postponed jobs, and the ages on which the supplied alerts rely.</summary>
[Trait("Tier", "Integration")]
public sealed class PostponedJobDueTimeTests : PostponedJobTestBase
{
    [Fact]
    public async Task Job_whose_stored_due_time_is_damaged_still_runs()
    {
        using var store = new SqliteConnection();
        await using (var node = Start("one"))
        {
            store.ConnectionString = $"Data Source={node.Flood.Settings.StorePath};Pooling=False";
            await node.Orders.PublishAsync(new Order(1, ""));
            await using (await node.Orders.ConsumeAsync("send", Postpone(TimeSpan.FromSeconds(5))))
                await Eventually.Holds(() => Postponed > 0, "the job is postponed");
            await ExpireJobsAsync(node);
        }
        store.Open();
        using var damage = new SqliteCommand("UPDATE postponed SET state = substr(state, 1, 20)", store);
        Assert.Equal(1, damage.ExecuteNonQuery());
        store.Close();

        await using var restarted = Start("one");
        await using var consumer = await restarted.Orders.ConsumeAsync("send", AddTo(Handled));

        await Eventually.Holds(() => Handled.Contains(1), "the job has run");
    }

    [Fact]
    public async Task Durable_subscription_keeps_a_quarterly_delay_whole_also_after_a_restart()
    {
        for (var run = 0; run < 2; run++)
        {
            await using var node = Start("one");
            await using var subscription =
                await node.Orders.SubscribeAsync(Postpone(Quarter), new SubscriptionOptions { DurableName = "audit" });
            if (run == 0) await node.Orders.PublishAsync(new Order(1, ""), OnDisk);

            await Eventually.HoldsAsync(async () => await DueAtAsync() is not null, "the job is postponed");
            Assert.True(await DueAtAsync() > DateTimeOffset.UtcNow.AddDays(89));

            async Task<DateTimeOffset?> DueAtAsync() =>
                (await node.Flood.Store.ListSubscriptionsAsync()).Single(one => one.Name == "audit").DueAt;
        }
        Assert.Equal(1, Postponed);
    }

    [Fact]
    public async Task Age_counts_from_when_a_job_is_due_on_members_producers_and_durable_subscriptions()
    {
        // Nodes refresh their gauges only while a listener is attached.
        using var exporter = ListenTo("flood.subscriber.age");
        var name = $"{Guid.NewGuid():N}";
        await using var producer = Start("producer");
        await using var node = Start("one", producer.Address);
        await using var consumer = await node.Orders.ConsumeAsync(name, Postpone(TimeSpan.FromHours(1)));
        await using var subscription =
            await node.Orders.SubscribeAsync(Postpone(Quarter), new SubscriptionOptions { DurableName = $"{name}-d" });
        await using var failing = await node.Orders.ConsumeAsync($"{name}-failing", _ => throw new IOException());
        await producer.Orders.PublishAsync(new Order(1, ""));

        await Eventually.Holds(
            () => AgesOf(name) is { Count: 5 } ages && ages.All(
                age => age.Key.EndsWith("failing", StringComparison.Ordinal) ? age.Value > 1 : age.Value == 0),
            "only the failing job has an age");
        Assert.Equal(0, AgesOf(name, "flood.subscriber.running")[$"one {name}-d"]);

        await consumer.DisposeAsync();
        await producer.Orders.PublishAsync(new Order(2, ""));
        await Eventually.Holds(() => AgesOf(name)[$"producer $group:{name}"] > 0, "an unseen job has an age");
    }

    private static MeterListener ListenTo(string gauge)
    {
        var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == gauge) listener.EnableMeasurementEvents(instrument);
        };
        listener.Start();
        return listener;
    }

    private static Dictionary<string, long> AgesOf(string name, string gauge = "flood.subscriber.age")
    {
        var ages = new Dictionary<string, long>();
        using var listener = ListenTo(gauge);
        listener.SetMeasurementEventCallback<long>((_, age, tags, _) =>
        {
            var all = tags.ToArray().ToDictionary();
            var series = $"{all["flood.node"]} {all["flood.subscriber"]}";
            if (series.Contains(name, StringComparison.Ordinal)) ages[series] = age;
        });
        listener.RecordObservableInstruments();
        return ages;
    }
}
