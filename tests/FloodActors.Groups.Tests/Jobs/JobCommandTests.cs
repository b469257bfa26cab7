using System.Collections.Concurrent;
using FloodActors.Jobs;

namespace FloodActors.Groups.Tests;

/// <summary>Shows, cancels and retries jobs from nodes that run no member.</summary>
[Trait("Tier", "Integration")]
public sealed class JobCommandTests : PostponedJobTestBase
{
    private static readonly ConsumerOptions<Order> Patient = new()
    {
        Backoff = new() { Initial = TimeSpan.FromHours(1), Max = TimeSpan.FromHours(1) }, MaxAttempts = 2,
        OrderingKey = order => order.Customer,
    };

    [Theory, InlineData(MessageIdMode.Content), InlineData(MessageIdMode.Sequence)]
    public async Task Status_follows_a_job_through_its_failures_its_dead_letter_and_its_success(MessageIdMode mode)
    {
        await using var web = new DurableNode("web", Folder) { IdMode = mode }.Start();
        await using var worker = new DurableNode("worker", Folder, web) { IdMode = mode }.Start();
        var (calls, release) = (0, new TaskCompletionSource());
        await using var consumer = await worker.Orders.ConsumeAsync(
            "billing", _ => ++calls <= 2 ? throw new IOException($"Failure {calls}") : release.Task, Patient);
        var id = await web.Orders.PublishAsync(new Order(1, "a"));
        var retrying = await WhenAsync(web, id, job => job is { State: JobState.Retrying, Failures.Count: 1 });
        var behind = await web.Orders.PublishAsync(new Order(2, "a"));

        Assert.True(retrying.NextAttemptAt > DateTimeOffset.UtcNow.AddMinutes(30));
        Assert.Equal(JobState.Waiting, (await web.Jobs().GetStatusAsync(behind)).State);
        Assert.Equal(JobCommandOutcome.Unchanged, (await web.Jobs().RetryNowAsync(behind)).Outcome);
        Assert.Equal(JobCommandOutcome.Applied, (await web.Jobs().CancelAsync(behind)).Outcome);
        Assert.Equal(JobCommandOutcome.Applied, (await web.Jobs().RetryNowAsync(id)).Outcome);
        var dead = await WhenAsync(web, id, job => job.State == JobState.DeadLettered);
        Assert.True(dead is { DeadLetterReason: "Failure 2", Node: "worker", Duration: not null, HasEnded: false });
        Assert.Equal(JobCommandOutcome.Unchanged, (await web.Jobs().CancelAsync(id)).Outcome);

        await Eventually.HoldsAsync(async () => await consumer.DeadLetters.RetryAsync(id) > 0, "the retry starts");
        Assert.True(await WhenAsync(web, id, job => job.State == JobState.Running) is { Node: "worker", Attempt: 1 });
        release.SetResult();
        var done = await WhenAsync(web, id, job => job.HasEnded);
        Assert.True(done is { State: JobState.Succeeded, Node: "worker", EndedAt: not null, Duration: not null });
        Assert.Equal([(1, "Failure 1"), (2, "Failure 2")], done.Failures.Select(one => (one.Attempt, one.Error)));
        Assert.Contains("succeeded", (await web.Jobs().CancelAsync(id)).Description);
        Assert.Equal(3, calls);
    }

    [Fact]
    public async Task Node_without_a_store_cancels_an_event_in_only_the_named_group()
    {
        await using var worker = Start("worker");
        var (reasons, release) = (new ConcurrentDictionary<string, bool>(), new TaskCompletionSource());
        await using var billing = await worker.Orders.ConsumeAsync("billing", job => WaitAsync("billing", job));
        await using var mail = await worker.Orders.ConsumeAsync("mail", job => WaitAsync("mail", job));
        var id = await worker.Orders.PublishAsync(new Order(1, ""));
        await Eventually.Holds(() => billing.Status.InFlight + mail.Status.InFlight == 2, "both groups run the job");
        await using var tool = new DurableNode("tool", Folder, worker)
        {
            IdMode = MessageIdMode.Content, Configure = settings => settings with { StorePath = "" },
        }.Start();
        await WhenAsync(tool, id, job => job.State == JobState.Running);

        var unnamed = await Assert.ThrowsAsync<ArgumentException>(() => tool.Jobs().CancelAsync(id));
        await Assert.ThrowsAsync<ArgumentException>(() => tool.Jobs().CancelAsync(id, "biling"));
        Assert.Contains("'billing', 'mail'", unnamed.Message);
        Assert.Empty((await tool.Jobs().CancelAsync(id, "billing")).UnconfirmedMembers);
        await WhenAsync(tool, id, job => job.State == JobState.Cancelled);

        Assert.Equal(JobState.Running, (await tool.Jobs().GetStatusAsync(id)).Groups[1].State);
        await mail.StopAsync(new CancellationToken(canceled: true));
        await Eventually.Holds(() => reasons.Count == 2, "the shutdown interrupts the other call");
        Assert.Equal((true, false), (reasons["billing"], reasons["mail"]));

        async Task WaitAsync(string group, MessageContext<Order> job)
        {
            await release.Task.WaitAsync(job.Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            reasons[group] = job.IsJobCancelled();
            job.Cancellation.ThrowIfCancellationRequested();
        }
    }

    [Fact]
    public async Task Unknown_job_is_not_cancelled_and_a_discarded_or_skipped_one_says_so()
    {
        await using var node = Start("node");
        await using var billing = await node.Orders.ConsumeAsync("billing", _ => throw new DeadLetterException("No."));
        var id = await node.Orders.PublishAsync(new Order(1, ""));
        await using var late = await node.Orders.ConsumeAsync(
            "late", AddTo(Handled), new ConsumerOptions<Order> { StartFrom = DateTimeOffset.UtcNow.AddDays(1) });

        await Eventually.HoldsAsync(async () => await billing.DeadLetters.DiscardAsync(id) > 0, "it is discarded");

        await Eventually.HoldsAsync(
            async () => (await node.Jobs().GetStatusAsync(id)).Groups
                is [{ State: JobState.Discarded, DeadLetterReason: "No." }, { State: JobState.PassedOver }],
            "each group has its own state");
        Assert.True(await node.Jobs().GetStatusAsync(new(1, 2)) is { State: JobState.Unknown, Note: not null });
        Assert.Equal(JobCommandOutcome.NotFound, (await node.Jobs().CancelAsync(new(1, 2))).Outcome);
    }

    [Fact]
    public async Task Job_that_has_left_retention_is_unknown_unless_it_is_a_dead_letter()
    {
        await using var node = Start("node");
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing", job => job.Value.Number == 1 ? Task.CompletedTask : throw new DeadLetterException("No."));
        var done = await node.Orders.PublishAsync(new Order(1, ""));
        var dead = await node.Orders.PublishAsync(new Order(2, ""));
        await WhenAsync(node, done, job => job.State == JobState.Succeeded);
        await WhenOffsetHasPassedAsync(node);

        await FillStoreAsync(node);

        Assert.Empty((await node.Jobs().GetStatusAsync(done)).Groups);
        Assert.True((await node.Jobs().GetStatusAsync(dead)).Groups is
            [{ State: JobState.DeadLettered, DeadLetterReason: "No." }]);
    }

    [Fact]
    public async Task Cancellation_of_a_postponed_job_outlives_the_log_while_the_group_has_no_member()
    {
        await using var producer = Start("producer");
        var id = await producer.Orders.PublishAsync(new Order(1, ""), OnDisk);
        await using (var node = Start("one", producer.Address))
        {
            await using var consumer = await node.Orders.ConsumeAsync("send", Postpone(Quarter));
            await WhenOffsetHasPassedAsync(producer);
        }
        await FillStoreAsync(producer);
        await WhenAsync(producer, id, job => job is { State: JobState.Retrying, Note: not null });

        var result = await producer.Jobs().CancelAsync(id);
        Assert.True(result is { Outcome: JobCommandOutcome.Requested, Status.IsCancellationRequested: true });
        await FillStoreAsync(producer, topic: "$flood.shared");
        await using var replacement = Start("two", producer.Address);
        await using var successor = await replacement.Orders.ConsumeAsync("send", AddTo(Handled));

        await Eventually.HoldsAsync(
            async () => await replacement.Flood.ReadAsync(new() { Topic = "$flood.shared" })
                .AnyAsync(record => record.Body.Span.IndexOf("\"outcomes\""u8) >= 0),
            "the successor finishes the job");
        Assert.Equal(0, successor.Status.Lag);
        Assert.Empty(Handled);
    }

    [Fact]
    public async Task Result_names_an_owner_that_is_cut_off_and_the_state_is_unknown_meanwhile()
    {
        await using var web = Start("web");
        await using var worker = Start("worker", web.Address);
        await using var consumer = await worker.Orders.ConsumeAsync(
            "billing", job => Task.Delay(Timeout.Infinite, job.Cancellation));
        var id = await web.Orders.PublishAsync(new Order(1, ""));
        await WhenAsync(web, id, job => job.State == JobState.Running);

        await worker.Flood.DisconnectAsync(web.Address);
        var unknown = await WhenAsync(web, id, job => job.State == JobState.Unknown);
        var result = await web.Jobs().CancelAsync(id);

        Assert.Contains("the member on worker", unknown.Note);
        Assert.True(result is { Outcome: JobCommandOutcome.Requested, UnconfirmedMembers: ["worker"] });
        await worker.Flood.ConnectAsync(web.Address);
        Assert.Equal(JobState.Cancelled, (await WhenAsync(web, id, job => job.HasEnded)).State);
    }

    [LinuxFact]
    public async Task Frozen_member_does_not_change_the_result_for_a_job_that_another_member_owns()
    {
        await using var owner = new DurableNode("a-owner", Folder)
        {
            Configure = settings => settings with { PeerTimeout = TimeSpan.FromMinutes(2) },
        }.Start();
        var started = new ConcurrentQueue<MessageId>();
        await using var consumer = await owner.Orders.ConsumeAsync(
            "billing", job =>
            {
                started.Enqueue(job.Message.Id);
                throw new RetryAfterException(TimeSpan.FromHours(1));
            },
            new ConsumerOptions<Order> { OrderingKey = order => order.Customer });
        await using var other = new MemberProcess("other", Folder, owner.Address).Start();
        await other.WhenJoinedAsync();
        await Eventually.Holds(
            () => consumer.Status is { State: GroupState.Active, Members: [{ Partitions: 128 }, { Partitions: 128 }] },
            "the members share the partitions");
        for (var i = 0; i < 40; i++) await owner.Orders.PublishAsync(new Order(i, $"{i}"));
        await Eventually.Holds(() => started.Count + other.Handled().Count >= 40, "every job has started");
        await using var tool = new DurableNode("tool", Folder, owner)
        {
            Configure = settings => settings with { StorePath = "" },
        }.Start();
        await WhenAsync(tool, started.First(), job => job.State == JobState.Retrying);

        other.Pause();
        var result = await tool.Jobs().CancelAsync(started.First());
        other.Resume();

        Assert.True(result is { Outcome: JobCommandOutcome.Applied, Status.State: JobState.Cancelled });
    }

    internal static async Task<JobGroupStatus> WhenAsync(
        DurableNode node, MessageId id, Func<JobGroupStatus, bool> holds)
    {
        JobGroupStatus? job = null;
        await Eventually.HoldsAsync(
            async () => (await node.Jobs().GetStatusAsync(id)).Groups is [var first, ..] && holds(job = first),
            "the job has the expected state");
        return job!;
    }
}
