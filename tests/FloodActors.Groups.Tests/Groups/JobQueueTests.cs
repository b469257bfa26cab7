using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;
using FloodActors.Storage;
using Xunit.Abstractions;

namespace FloodActors.Groups.Tests;

/// <summary>Tests a consumer group as a job queue, on real nodes.</summary>
public sealed class JobQueueTests(ITestOutputHelper output) : InFolder
{
    private readonly ConcurrentQueue<int> _handled = new();

    [Fact]
    public async Task Healthy_jobs_do_not_wait_for_a_bad_batch()
    {
        await using var node = new DurableNode("one", Folder).Start();
        for (var number = -400; number < 50; number++) await node.Orders.PublishAsync(new Order(number, ""));
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing", order => order.Value.Number < 0 ? throw new IOException() : HandleAsync(order));

        await Eventually.Holds(() => _handled.Count == 50, "the healthy jobs are handled");
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Healthy_jobs_between_two_bad_batches_are_found_while_the_member_is_paused()
    {
        await using var node = new DurableNode("one", Folder).Start();
        for (var number = -400; number < 450; number++) await node.Orders.PublishAsync(new Order(number, ""));
        var failures = 0;
        await using var consumer = await node.Orders.ConsumeAsync("billing", order =>
        {
            if (order.Value.Number is >= 0 and < 50) return HandleAsync(order);
            if (_handled.IsEmpty) Interlocked.Increment(ref failures);
            throw new IOException();
        });

        await Eventually.Holds(() => _handled.Count == 50, "the healthy jobs are handled");
        // A paused member makes about one call a second, so the number of calls bounds the search without a clock.
        Assert.InRange(failures, 1, 100);
    }

    [Fact]
    public async Task Success_between_failures_lets_a_single_healthy_job_through_a_bad_batch()
    {
        await using var node = new DurableNode("one", Folder).Start();
        for (var number = 0; number < 400; number++) await node.Orders.PublishAsync(new Order(number, ""));
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing", order => order.Value.Number is 12 or 300 ? HandleAsync(order) : throw new IOException(),
            new ConsumerOptions<Order> { MaxConcurrency = 1 });

        await Eventually.Holds(() => _handled.Count == 2, "the healthy jobs are handled");
    }

    [Fact]
    public async Task Dead_letters_of_an_outage_are_retried_after_a_restart_and_a_success()
    {
        await using var node = new DurableNode("one", Folder) { IdMode = MessageIdMode.Content }.Start();
        var options = new ConsumerOptions<Order> { MaxAttempts = 1, RetryDeadLettersAfterSuccess = true };
        await using (var failing = await node.Orders.ConsumeAsync("billing", _ => throw new IOException(), options))
        {
            for (var number = 0; number < 12; number++) await node.Orders.PublishAsync(new Order(number, ""));
            await Eventually.Holds(() => failing.Status.DeadLetters == 12, "the jobs are dead-lettered");
        }
        await using var consumer = await node.Orders.ConsumeAsync("billing", HandleAsync, options);
        await node.Orders.PublishAsync(new Order(12, ""));

        await Eventually.Holds(() => _handled.Count >= 13 && consumer.Status.DeadLetters == 0, "all are handled");
        Assert.Equal(Enumerable.Range(0, 13), _handled.Order());
    }

    [Fact]
    public async Task Postponed_job_keeps_its_only_attempt_and_is_counted()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var (group, calls) = ($"group-{Guid.NewGuid():N}", 0);
        await using var consumer = await node.Orders.ConsumeAsync(
            group,
            order => ++calls > 5
                ? HandleAsync(order) : throw new RetryAfterException(TimeSpan.Zero) { CountsAsAttempt = false },
            new() { MaxAttempts = 1 });
        await node.Orders.PublishAsync(new Order(1, ""));

        // MetricsOf keeps the last measurement of an instrument, whose outcome is "postponed".
        await Eventually.Holds(
            () => !_handled.IsEmpty && ConsumerGroupTests.MetricsOf(group)["flood.group.calls"] == 5,
            "the job is handled after five postponements");
    }

    [Fact]
    public async Task Call_that_times_out_is_counted_as_failed()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var group = $"group-{Guid.NewGuid():N}";
        await using var consumer = await node.Orders.ConsumeAsync(
            group, order => Task.Delay(Timeout.Infinite, order.Cancellation),
            new() { MaxAttempts = 1, HandlerTimeout = TimeSpan.FromMilliseconds(100) });
        await node.Orders.PublishAsync(new Order(1, ""));

        await Eventually.Holds(() => Calls("failed") + Calls("cancelled") > 0, "the call has ended");
        Assert.Equal(0, Calls("cancelled"));

        long Calls(string outcome) => ConsumerGroupTests.MetricsOf(group, outcome)["flood.group.calls"];
    }

    [Fact]
    public async Task Idle_group_has_the_true_lag_when_its_checkpoint_has_no_room_for_a_publisher()
    {
        await using var node = new DurableNode("one", Folder).Start();
        await using (var consumer = await node.Orders.ConsumeAsync("billing", HandleAsync))
        {
            for (var number = 0; number < 20; number++) await node.Orders.PublishAsync(new Order(number, ""));
            await Eventually.Holds(() => _handled.Count == 20 && consumer.Status.Lag == 0, "the jobs are handled");
            // Starting 17,400 nodes would take too long, so the test supplies their completions.
            var completed = new WorkCompleted([.. Enumerable.Range(1, 17_400).Select(i => new MessageId((ulong)i, 1))]);
            node.Flood.Services.Members.Find("orders/billing")!.Enter(member =>
            {
                member.OnRecord(new Member(2, "two"), completed, member.Head, isFromThisStore: true);
                member.Leave();
            });
        }
        var open = await node.Orders.PublishAsync(new Order(20, ""), new() { Durability = DurabilityLevel.OnDisk });
        var checkpoints = Assert.Single(await NonMemberGroupSnapshot.LoadAsync(node.Flood, keyHash: null));
        Assert.False(checkpoints.Finished.HasOrigin(open.High));

        Assert.Equal(1, Assert.Single(await node.Flood.GetGroupsAsync()).Lag);
        await node.Flood.Services.Retention.UpdateOffsetsAsync();
        Assert.Equal(
            1, (await node.Flood.Store.ListSubscriptionsAsync()).Single(one => one.Name == "$group:billing").Behind);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Member_with_256_MiB_works_on_a_backlog_of_a_million_jobs_with_four_keys()
    {
        await using (var node = new DurableNode("one", Folder) { IdMode = MessageIdMode.Content }.Start())
        {
            for (var number = 0; number < 1_000_000; number++)
            {
                var options = number % 10_000 == 9_999
                    ? new PublishOptions { Durability = DurabilityLevel.OnDisk } : null;
                await node.Orders.PublishAsync(new Order(number, $"{number % 4}"), options);
            }
        }
        // In a container with 256 MiB, the runtime limits the heap to 192 MiB.
        string[] arguments = [GetType().Assembly.Location, "backlog", Folder];
        using var member = Process.Start(new ProcessStartInfo("dotnet", arguments)
        {
            Environment = { ["DOTNET_GCHeapHardLimit"] = "C000000" }, RedirectStandardOutput = true,
        })!;
        output.WriteLine(await member.StandardOutput.ReadToEndAsync());
        await member.WaitForExitAsync();

        Assert.Equal(0, member.ExitCode);
    }

    /// <summary>
    /// The child process of the backlog test. It blocks its handlers until the member has read ahead as far as it may,
    /// and then handles more jobs than the member has kept in memory.
    /// </summary>
    internal static async Task ConsumeBacklogAsync(string folder)
    {
        await using var node = new DurableNode("one", folder) { IdMode = MessageIdMode.Content }.Start();
        var (hasReadAhead, next) = (new TaskCompletionSource(), new[] { 0, 1, 2, 3 });
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing",
            async order =>
            {
                await hasReadAhead.Task;
                Assert.Equal(next[order.Value.Number % 4], order.Value.Number);
                next[order.Value.Number % 4] += 4;
            },
            new() { OrderingKey = order => order.Customer });
        await Eventually.Holds(() => !consumer.Status.IsHealthy, "the member has stopped reading ahead");
        var heapMiB = GC.GetTotalMemory(forceFullCollection: true) >> 20;
        hasReadAhead.SetResult();
        for (var handled = 10_000; handled <= 100_000; handled += 10_000)
            await Eventually.Holds(() => next.Min() >= handled, "the jobs are handled in order");
        using var process = Process.GetCurrentProcess();
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"Live heap {heapMiB} MiB, peak {process.PeakWorkingSet64 >> 20} MiB"));
    }

    private Task HandleAsync(MessageContext<Order> order)
    {
        _handled.Enqueue(order.Value.Number);
        return Task.CompletedTask;
    }
}
