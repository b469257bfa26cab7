using System.Threading.Channels;
using Akka.Event;
using FloodActors.Groups;
using FloodActors.Keys;
using FloodActors.Presence;

namespace FloodActors.ScheduledMessages;

/// <summary>The singleton task that publishes the batches of the <see cref="ScheduleIndex"/>.</summary>
internal sealed class MessageScheduler
{
    public const string Name = "flood-scheduler";

    /// <summary>Leaves most of the append queue to the application.</summary>
    private const int MaxConcurrentAppends = 1000;

    /// <summary>The longest sleep, which bounds the delay after a step of the wall clock.</summary>
    public static readonly TimeSpan MaxSleep = TimeSpan.FromMilliseconds(500);

    private readonly Flood _flood;
    private readonly Channel<bool> _wakeUps = Channel.CreateBounded<bool>(1);

    public MessageScheduler(Flood flood)
    {
        _flood = flood;
        ThreadPool.UnsafeQueueUserWorkItem(_ => BackgroundWork.Start(flood, "start the scheduler", JoinAsync), null);
    }

    /// <summary>Describes what needs an operator, or returns null. A pause explains waiting messages.</summary>
    public static async Task<string?> FindProblemAsync(Flood flood)
    {
        var ticks = flood.ScheduleTicks;
        var (problems, ofMessage) = await flood.Invoke(node => (
            node.ScheduleMonitor.DescribeStorageProblems(), node.ScheduleMonitor.DescribeMessageProblem(ticks)))
            .ConfigureAwait(false);
        if (ofMessage is not null && !await IsPausedAsync(flood).ConfigureAwait(false)) problems.Add(ofMessage);
        return problems.Count == 0
            ? null : string.Join('\n', problems.Select(problem => UntrustedTextSanitizer.EscapeMessage(problem)));
    }

    /// <summary>Returns true if a message is due, and then wakes the scheduler, because a test's clock jumps.</summary>
    public static async Task<bool> WakeIfDueAsync(Flood flood)
    {
        var ticks = flood.ScheduleTicks;
        var isDue = await flood.Invoke(node => node.State.Keys.Schedule.NextDueTicks <= ticks).ConfigureAwait(false);
        if (isDue) flood.Tell((node, _) => node.State.Keys.Schedule.Changed?.Invoke());
        return isDue && !await IsPausedAsync(flood).ConfigureAwait(false);
    }

    public static bool IsNodeStopping(Exception e) =>
        e is ObjectDisposedException or FloodRejectedException { Rejection.Reason: RejectReason.Leaving };

    public void Wake() => _wakeUps.Writer.TryWrite(true);

    private async Task JoinAsync()
    {
        try
        {
            // The task needs no disposal, because it leaves its group when the node stops.
            await _flood.RunSingletonAsync(Name, run => RunAsync(run.Cancellation)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException || IsNodeStopping(e))
        {
            // The application began to stop before the node had joined.
        }
    }

    private static byte[] HeaderOf(ScheduledMessage message) => message.KeptRow is { } mark
        ? MessageHeader.WithKeptRow(message.Header.Span, mark) : message.Header.ToArray();

    private static async Task<bool> IsPausedAsync(Flood flood) => (await flood.GetGroupsAsync().ConfigureAwait(false))
        .Any(group => group is { Name: Name, Topic: null, Pause: not null });

    private async Task RunAsync(CancellationToken cancellation)
    {
        using var timer = new Timer(_ => Wake());
        try
        {
            while (!cancellation.IsCancellationRequested)
            {
                var ticks = _flood.ScheduleTicks;
                var (batch, until, nextDue) = await _flood.Services.Schedule.TakeBatchAsync(ticks)
                    .ConfigureAwait(false);
                if (batch.Count > 0)
                {
                    if (await RemoveFencedAsync(batch).ConfigureAwait(false) is [_, ..] allowed)
                        await PublishAsync(allowed, until, cancellation).ConfigureAwait(false);
                    continue;
                }
                var sleep = Math.Clamp(nextDue - ticks, TimeSpan.TicksPerMillisecond, MaxSleep.Ticks);
                timer.Change(TimeSpan.FromTicks(sleep), Timeout.InfiniteTimeSpan);
                await _wakeUps.Reader.ReadAsync(cancellation).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (IsNodeStopping(e))
        {
            // The messages stay in the schedule for the next node.
            await _flood.Completion.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Filters a batch of due messages, and returns those that this node may publish now. Only messages that came from
    /// an outbox table are restricted. If several floods share the outbox's database, only the flood that holds a lease
    /// in that database may handle them. Such a message therefore stays scheduled while another flood may hold the
    /// lease. It is removed without being published if its outbox row has been deleted, because its work was then
    /// finished or cancelled.
    /// </summary>
    private async Task<List<ScheduledMessage>> RemoveFencedAsync(List<ScheduledMessage> batch)
    {
        var fences = _flood.Services.Fences;
        if (fences.IsEmpty) return batch;
        var verdicts = new Dictionary<ScheduledMessage, FenceVerdict>();
        // CheckAsync looks up whether a message's outbox row still exists, and reads a range of row ids with each
        // database query. Check the messages in the order of their row ids, so that one query serves many messages.
        foreach (var message in batch.OrderBy(one => one.KeptRow?.Row.Id))
            verdicts[message] = await fences.CheckAsync(message.KeptRow, delivery: null).ConfigureAwait(false);
        var judged = batch.ToLookup(message => verdicts[message]);
        _flood.Tell((node, at) => node.HoldBackScheduled(judged[FenceVerdict.Withhold], judged[FenceVerdict.Skip], at));
        return [.. judged[FenceVerdict.Deliver].Where(message => !message.IsSuperseded)];
    }

    /// <summary>Publishes the whole batch before it removes any message, so that the removals delay none.</summary>
    private async Task PublishAsync(List<ScheduledMessage> batch, DurabilityLevel until, CancellationToken cancellation)
    {
        var results = new List<AppendResult>();
        try
        {
            foreach (var chunk in batch.Chunk(MaxConcurrentAppends))
            {
                cancellation.ThrowIfCancellationRequested();
                // A new batch leaves out what has been cancelled or replaced meanwhile.
                if (results.Count > 0 && chunk.Any(one => one.IsSuperseded)) return;
                var messages = chunk.Select(one => (one.Kind, HeaderOf(one), one.Body.ToArray()));
                var appended =
                    await _flood.Services.Deferred.AppendAsync(messages, until)
                        .WaitAsync(cancellation).ConfigureAwait(false);
                results.AddRange(appended);
                // End the batch if appends were throttled or no peer confirmed them. The next batch chooses its
                // durability level from the links that are up by then.
                if (appended.Length < chunk.Length || (appended[^1] as Appended)?.PeerDisks < until.Peers) break;
                // The next chunk could find room in a full topic, and overtake the rejected messages.
                if (appended.Any(result => result is Rejected { Rejection.Reason: RejectReason.BacklogFull })) break;
            }
        }
        finally
        {
            foreach (var outcomes in batch.Zip(results).Chunk(MaxConcurrentAppends)) Finish(outcomes);
        }
        // A full queue or a rate limit has stopped the whole batch.
        if (results.Count == 0) await Task.Delay(MaxSleep, cancellation).ConfigureAwait(false);
    }

    private void Finish((ScheduledMessage, AppendResult)[] outcomes)
    {
        if (outcomes.FirstOrDefault(pair => pair is ({ Error: null }, Rejected)) is ({ } first, Rejected rejected))
            BackgroundWork.LogOf(_flood).Error(
                "The scheduled message '{Id}' of the topic '{Topic}' is rejected, and is retried until it is accepted "
                    + "or cancelled: {Reason}",
                first.Id, first.Topic, rejected.Rejection.Message);
        _flood.Tell((node, at) => node.FinishScheduled(outcomes, at));
    }
}
