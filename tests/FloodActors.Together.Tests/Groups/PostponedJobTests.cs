using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using FloodActors.Storage;
using Microsoft.Data.Sqlite;

namespace FloodActors.Together.Tests;

/// <summary>Tests postponed jobs against retention and the supplied alerts, on real nodes.</summary>
[Trait("Tier", "Integration")]
public sealed class PostponedJobTests : InFolder
{
    private static readonly TimeSpan Quarter = TimeSpan.FromDays(90);
    private static readonly PublishOptions OnDisk = new() { Durability = DurabilityLevel.OnDisk };

    private readonly ConcurrentQueue<int> _handled = new();
    private readonly ConcurrentQueue<FloodEvent> _losses = new();
    private int _postponed;

    [Fact]
    public async Task Postponed_jobs_and_those_behind_them_run_in_order_after_retention_and_a_restart()
    {
        const int Jobs = 600;
        var (byGroup, bySubscription) = (new ConcurrentQueue<int>(), new ConcurrentQueue<int>());
        var keyed = new ConsumerOptions<Order> { OrderingKey = order => order.Customer };
        var durable = new SubscriptionOptions { DurableName = "audit", OnMessagesLost = _losses.Enqueue };
        await using (var node = Start("one"))
        {
            await using var subscription = await node.Orders.SubscribeAsync(Postpone(TimeSpan.FromSeconds(5)), durable);
            for (var number = 0; number < Jobs; number++)
                await node.Orders.PublishAsync(new Order(number, $"{number % 10}"));
            await using (await node.Orders.ConsumeAsync("send", Postpone(TimeSpan.FromSeconds(5)), keyed))
                await Eventually.Holds(() => _postponed >= 11, "the first job of each key is postponed");
            await FillStoreAsync(node);
        }

        await using var restarted = Start("one");
        await using var resumed = await restarted.Orders.SubscribeAsync(AddTo(bySubscription), durable);
        await using var consumer = await restarted.Orders.ConsumeAsync("send", AddTo(byGroup), keyed);

        await Eventually.Holds(
            () => consumer.Status.Lag == 0 && (bySubscription.Count == Jobs || !_losses.IsEmpty), "no job is left");
        Assert.Equal((Jobs, Jobs, 0), (byGroup.Count, bySubscription.Count, _losses.Count));
        Assert.Equal(Enumerable.Range(0, Jobs), bySubscription);
        Assert.All(byGroup.GroupBy(number => number % 10), key => Assert.Equal(key.Order(), key));
    }

    [Theory, InlineData("orders"), InlineData("orders.*")]
    public async Task Running_subscription_gets_each_job_once_after_retention_has_deleted_it(string pattern)
    {
        await using var node = Start("one");
        var (topic, deleted) = (pattern.Replace('*', 'a'), new TaskCompletionSource());
        await using var subscription = await node.Flood.Topic(pattern, OrderJson.Default.Order).SubscribeAsync(
            job => _postponed == 0 ? Postpone(TimeSpan.FromSeconds(5))(job)
                : Task.WhenAll(AddTo(_handled)(job), deleted.Task),
            new SubscriptionOptions { DurableName = "audit", OnMessagesLost = _losses.Enqueue });
        var orders = node.Flood.Topic(topic, OrderJson.Default.Order);
        for (var number = 0; number < 600; number++) await orders.PublishAsync(new Order(number, ""));
        await Eventually.Holds(() => _postponed == 1, "the first job is postponed");
        await FillStoreAsync(node, topic);
        await orders.PublishAsync(new Order(600, ""));
        deleted.SetResult();

        await Eventually.Holds(() => _handled.Contains(600), "the last job is handled");
        Assert.Equal(Enumerable.Range(0, 601), _handled);
        Assert.Empty(_losses);
    }

    [Fact]
    public async Task Job_whose_stored_due_time_is_damaged_still_runs()
    {
        using var store = new SqliteConnection();
        await using (var node = Start("one"))
        {
            store.ConnectionString = $"Data Source={node.Flood.Settings.StorePath};Pooling=False";
            await node.Orders.PublishAsync(new Order(1, ""));
            await using (await node.Orders.ConsumeAsync("send", Postpone(TimeSpan.FromSeconds(5))))
                await Eventually.Holds(() => _postponed > 0, "the job is postponed");
            await FillStoreAsync(node);
        }
        store.Open();
        using var damage = new SqliteCommand("UPDATE postponed SET state = substr(state, 1, 20)", store);
        Assert.Equal(1, damage.ExecuteNonQuery());
        store.Close();

        await using var restarted = Start("one");
        await using var consumer = await restarted.Orders.ConsumeAsync("send", AddTo(_handled));

        await Eventually.Holds(() => _handled.Contains(1), "the job has run");
    }

    [Fact]
    public async Task Quarterly_job_releases_the_log_and_reaches_a_member_with_an_empty_store()
    {
        await using var producer = Start("producer");
        await using (var node = Start("one", producer.Address))
        {
            await using var consumer = await node.Orders.ConsumeAsync("send", Postpone(Quarter));
            await producer.Orders.PublishAsync(new Order(1, ""), OnDisk);
            await Eventually.Holds(() => _postponed == 1, "the job is postponed");
            foreach (var one in new[] { node, producer })
            {
                await Eventually.HoldsAsync(
                    async () => await one.Flood.ReadAsync(new() { Topic = "orders" }).ToListAsync() is [var job]
                        && await one.Flood.Read(state =>
                            state.State.Subscribers.Durable.Offsets.Any(offset => offset.Position > job.Position)),
                    "the group's offset has passed the job");
            }
        }
        await FillStoreAsync(producer);

        await using var replacement = Start("two", producer.Address);
        await using var successor = await replacement.Orders.ConsumeAsync("send", AddTo(_handled));

        await Eventually.Holds(() => successor.Status is { Lag: 1, State: GroupState.Active }, "the job is waiting");
        Assert.Empty(_handled);
    }

    [Fact]
    public async Task Keyed_quarterly_jobs_release_the_log_and_block_their_key_on_a_member_with_an_empty_store()
    {
        var keyed = new ConsumerOptions<Order> { OrderingKey = order => order.Customer };
        await using var producer = Start("producer");
        await using (var node = Start("one", producer.Address))
        {
            for (var number = 0; number < 3; number++) await producer.Orders.PublishAsync(new(number, "a"), OnDisk);
            await using var consumer = await node.Orders.ConsumeAsync("send", Postpone(Quarter), keyed);
            await Eventually.Holds(() => _postponed == 1, "the first job is postponed");
            await WhenOffsetHasPassedAsync(node);
            await WhenOffsetHasPassedAsync(producer);
        }
        await FillStoreAsync(producer);
        await producer.Orders.PublishAsync(new Order(3, "a"), OnDisk);

        foreach (var otherJob in new[] { 10, 11 })
        {
            await using var replacement = Start("two", producer.Address);
            await using var successor = await replacement.Orders.ConsumeAsync("send", AddTo(_handled), keyed);
            await producer.Orders.PublishAsync(new Order(otherJob, "b"), OnDisk);
            await Eventually.Holds(() => _handled.Contains(otherJob) && successor.Status.Lag == 4, "four jobs wait");
        }
        Assert.Equal([10, 11], _handled);
    }

    [Fact]
    public async Task Job_beyond_the_quota_for_replicas_releases_the_log_once_there_is_room()
    {
        // The quota of 2 MiB holds only one of the large jobs, as a dead letter or as a replica.
        var large = new string('x', 900_000);
        await using var node = new TogetherNode("one", Folder).Start();
        await using var consumer = await node.Orders.ConsumeAsync(
            "send", job => job.Value.Number == 0 ? throw new DeadLetterException("bad") : Postpone(Quarter)(job));
        foreach (var job in new Order[] { new(0, large), new(1, large), new(2, "") })
        {
            await node.Orders.PublishAsync(job, OnDisk);
            await Eventually.HoldsAsync(
                async () => _postponed == job.Number && await CountValuesAsync() == 1 + (job.Number / 2),
                "only the dead letter and the small job are replicated");
        }

        await consumer.DeadLetters.DiscardAsync();

        await WhenOffsetHasPassedAsync(node);

        Task<int> CountValuesAsync() => node.Flood.Read(state => state.State.Keys.Latest(ConsumerGroupKeyFormat.Topic)
            .Count(value => ConsumerGroupKeyFormat.IsDeadLetter(value.Key!)
                || ConsumerGroupKeyFormat.PostponedIn(value.Key!) is not null));
    }

    [Fact]
    public async Task Briefly_postponed_job_runs_after_retention_and_a_restart()
    {
        var durable = new SubscriptionOptions { DurableName = "audit" };
        await using (var node = Start("one"))
        {
            await using (await node.Orders.SubscribeAsync(Postpone(TimeSpan.FromSeconds(4)), durable))
            await using (await node.Orders.ConsumeAsync("send", Postpone(TimeSpan.FromSeconds(4))))
            {
                await node.Orders.PublishAsync(new Order(1, ""), OnDisk);
                await Eventually.Holds(() => _postponed >= 2, "both have postponed the job");
            }
            await FillStoreAsync(node);
        }

        await using var restarted = Start("one");
        await using var subscription = await restarted.Orders.SubscribeAsync(AddTo(_handled), durable);
        await using var consumer = await restarted.Orders.ConsumeAsync("send", AddTo(_handled));

        await Eventually.Holds(() => _handled.Count == 2, "both have run the job");
    }

    [Fact]
    public async Task Subscription_gets_dead_letters_for_the_jobs_beyond_the_space_for_copies()
    {
        const int Jobs = 80;
        var durable = new SubscriptionOptions { DurableName = "audit", OnMessagesLost = _losses.Enqueue };
        await using var node = Start("one");
        await using (await node.Orders.SubscribeAsync(Postpone(TimeSpan.FromSeconds(5)), durable))
        {
            await node.Orders.PublishAsync(new Order(0, ""), OnDisk);
            await Eventually.Holds(() => _postponed > 0, "the first job is postponed");
        }
        for (var number = 1; number < Jobs; number++)
            await node.Orders.PublishAsync(new Order(number, new string('x', 500_000)), OnDisk);
        await FillStoreAsync(node);

        await using var subscription = await node.Orders.SubscribeAsync(AddTo(_handled), durable);
        await Eventually.Holds(() => !_losses.IsEmpty, "the subscription has handled the copies");
        await subscription.DeadLetters.RetryAsync();

        await Eventually.Holds(() => _handled.Count == Jobs, "every job has run");
        Assert.Equal(Enumerable.Range(0, Jobs), _handled);
    }

    [Fact]
    public async Task Dead_letters_from_retention_take_no_more_space_than_the_copies()
    {
        const int JobBytes = 2 << 20, JobsThatFit = 16;
        var durable = new SubscriptionOptions { DurableName = "audit", OnMessagesLost = _losses.Enqueue };
        await using var node = Start("one");
        await using (await node.Orders.SubscribeAsync(Postpone(TimeSpan.FromSeconds(5)), durable))
        {
            await node.Orders.PublishAsync(new Order(0, ""), OnDisk);
            await Eventually.Holds(() => _postponed > 0, "the first job is postponed");
        }
        for (var number = 1; number < 3 * JobsThatFit; number++)
            await node.Orders.PublishAsync(new Order(number, new string('x', JobBytes)), OnDisk);
        await FillStoreAsync(node);

        await using var subscription = await node.Orders.SubscribeAsync(AddTo(_handled), durable);
        await Eventually.Holds(() => !_losses.IsEmpty, "the subscription has handled the copies");

        Assert.InRange(await subscription.DeadLetters.DiscardAsync(), 1, JobsThatFit + 1);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Jobs_that_have_left_the_log_survive_the_replacement_of_the_only_member(bool isKeyed)
    {
        const int Jobs = 20;
        var options = new ConsumerOptions<Order> { OrderingKey = isKeyed ? order => order.Customer : null };
        await using var node = Start("one");
        for (var number = 0; number < Jobs; number++) await node.Orders.PublishAsync(new Order(number, $"{number}"));
        // A member that stops writes its copies at once.
        await using (await node.Orders.ConsumeAsync("send", Postpone(TimeSpan.FromMinutes(30)), options))
            await Eventually.Holds(() => _postponed == Jobs, "the jobs are postponed");
        await FillStoreAsync(node);
        var consumer = await node.Orders.ConsumeAsync("send", AddTo(_handled), options);
        await using var replacement = Start("two", node.Address);
        await using var successor = await replacement.Orders.ConsumeAsync("send", AddTo(_handled), options);
        await Eventually.HoldsAsync(async () => await CountAsync() > 0, "the successor has its share");

        await consumer.DisposeAsync();
        await node.Flood.LeaveAsync();

        await Eventually.HoldsAsync(async () => await CountAsync() == Jobs, "the successor has every job");

        async Task<long> CountAsync() => await successor.DeadLetters.CountAsync() + successor.Status.Lag;
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Quarterly_jobs_beyond_the_space_for_copies_become_dead_letters_that_can_be_retried(bool isKeyed)
    {
        // The space for copies is 32 MiB, which these jobs exceed by two.
        const int Jobs = 70;
        var options = new ConsumerOptions<Order> { OrderingKey = isKeyed ? order => $"{order.Number % 2}" : null };
        await using var node = new TogetherNode("one", Folder) { KeepBytes = 128 << 20 }.Start();
        for (var number = 0; number < Jobs; number++)
            await node.Orders.PublishAsync(new Order(number, new string('x', 500_000)), OnDisk);
        await using (var first = await node.Orders.ConsumeAsync("send", Postpone(Quarter), options))
        {
            await Eventually.HoldsAsync(async () => await first.DeadLetters.CountAsync() == 2, "two jobs have no copy");
            Assert.All(await first.DeadLetters.ListAsync(), letter => Assert.Contains("keep-bytes", letter.Reason));
        }

        await using var consumer = await node.Orders.ConsumeAsync("send", AddTo(_handled), options);
        await consumer.DeadLetters.RetryAsync();

        await Eventually.Holds(() => _handled.Count == 2 && consumer.Status.Lag == Jobs - 2, "only those two have run");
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
        Assert.Equal(1, _postponed);
    }

    [Fact]
    public async Task Failure_reason_is_escaped_in_the_log()
    {
        await using var node = Start("one");
        using var log = Akka.Actor.Inbox.Create(node.System);
        node.System.EventStream.SetLogLevel(Akka.Event.LogLevel.ErrorLevel);
        node.System.EventStream.Subscribe(log.Receiver, typeof(Akka.Event.Error));
        await using var consumer = await node.Orders.ConsumeAsync(
            "send", _ => throw new DeadLetterException("a\r\n\e[2J"));

        await node.Orders.PublishAsync(new Order(1, ""));

        var line = (Akka.Event.Error)await log.ReceiveAsync(Eventually.DefaultTimeout);
        Assert.EndsWith(@"a\u000D\u000A\u001B[2J", $"{line.Message}");
        Assert.Contains(@"DeadLetterException: a\u000D\u000A\u001B[2J", $"{line.Cause}");
        Assert.DoesNotContain('\e', $"{line}");
    }

    [Fact]
    public async Task Failure_reason_is_escaped_in_the_problems()
    {
        await using var node = Start("one");
        await using var consumer = await node.Orders.ConsumeAsync("send", _ => throw new IOException("a\r\n\e[2J"));

        for (var number = 0; number < 200; number++) await node.Orders.PublishAsync(new Order(number, ""));

        await Eventually.Holds(() => !consumer.Status.IsHealthy, "the member reports the failures");
        Assert.Contains(@"a\u000D\u000A\u001B[2J", string.Concat(consumer.Status.Problems));
    }

    [Fact]
    public async Task Logged_exception_with_several_lines_keeps_its_type()
    {
        await using var node = Start("one");
        using var log = Akka.Actor.Inbox.Create(node.System);
        node.System.EventStream.SetLogLevel(Akka.Event.LogLevel.ErrorLevel);
        node.System.EventStream.Subscribe(log.Receiver, typeof(Akka.Event.Error));
        await using var consumer = await node.Orders.ConsumeAsync("send", _ => throw new DeadLetterException("a\nb"));

        await node.Orders.PublishAsync(new Order(1, ""));

        var line = (Akka.Event.Error)await log.ReceiveAsync(Eventually.DefaultTimeout);
        Assert.IsType<DeadLetterException>(line.Cause);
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

    private static Task WhenOffsetHasPassedAsync(TogetherNode node) => Eventually.HoldsAsync(
        async () => await node.Flood.ReadAsync(new() { Topic = "orders" }).ToListAsync() is [.., var last]
            && await node.Flood.Read(state =>
                state.State.Subscribers.Durable.Offsets.Any(offset => offset.Position > last.Position)),
        "the group's offset has passed the jobs");

    private static Task FillStoreAsync(TogetherNode node, string topic = "orders") => Eventually.HoldsAsync(
        async () =>
        {
            for (var i = 0; i < 20; i++)
                await node.Flood.Topic<byte[]>("other").PublishAsync(new byte[100_000], OnDisk);
            return !await node.Flood.ReadAsync(new() { Topic = topic }).AnyAsync();
        },
        "retention has deleted the jobs");

    private static Func<MessageContext<Order>, Task> AddTo(ConcurrentQueue<int> handled) => job =>
    {
        handled.Enqueue(job.Value.Number);
        return Task.CompletedTask;
    };

    private Func<MessageContext<Order>, Task> Postpone(TimeSpan delay) => _ =>
    {
        Interlocked.Increment(ref _postponed);
        throw new RetryAfterException(delay) { CountsAsAttempt = false };
    };

    private TogetherNode Start(string name, params string[] peers) => new TogetherNode(name, Folder, peers)
    {
        KeepBytes = 1 << 20, IdMode = MessageIdMode.Content,
        Configure = settings => settings with { Capacity = 1, CatchUpWindow = TimeSpan.Zero },
    }.Start();
}
