using Akka.Event;
using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups;

/// <summary>
/// Reads the stored part of a node's log for its group members. Members that start together share one pass.
/// </summary>
internal sealed class SharedLogReader(Flood flood)
{
    private const int GatherIntervalMs = 20;

    /// <summary>A member shares a pass that is at most this many times as long as its own range.</summary>
    private const int MaxLengthRatio = 4;

    /// <summary>
    /// A pass reads all topics for this many positions after each job, because the numbers of the publishers' other
    /// messages close the gaps in a checkpoint. Elsewhere it skips other topics, which adds one gap for each publisher.
    /// </summary>
    private const int JobVicinity = 16_384;

    /// <summary>
    /// How long a pass waits for a member to start, or to process a page. Application code can block a member, which
    /// then continues in a later pass.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private List<Request>? _gathering;

    /// <summary>The interval at which a pass logs its progress.</summary>
    public TimeSpan ProgressInterval { get; set; } = TimeSpan.FromSeconds(10);

    public static SharedLogReader Of(Flood flood) => flood.StateOf(static flood => new SharedLogReader(flood));

    /// <summary>Reads a range for a member. Returns false if the member was too slow, and must ask again.</summary>
    /// <param name="request">The range and its receiver.</param>
    /// <param name="isUrgent">Whether the member is at work, and so must not wait for those that are starting.</param>
    /// <exception cref="FloodStoreException">The store cannot be read.</exception>
    public async Task<bool> ReadAsync(Request request, bool isUrgent)
    {
        if (isUrgent) _ = RunAsync([request]);
        else Gather(request);
        await using (request.Tail.ConfigureAwait(false))
        {
            var isComplete = await request.Result.Task.WaitAsync(request.Ended).ConfigureAwait(false);
            await request.Receiving.ConfigureAwait(false);
            return isComplete;
        }
    }

    private void Gather(Request request)
    {
        lock (_gate)
        {
            (_gathering ??= []).Add(request);
            if (_gathering.Count == 1) _ = RunWhenGatheredAsync(_gathering);
        }
    }

    private async Task RunWhenGatheredAsync(List<Request> requests)
    {
        var deadline = Environment.TickCount64 + Patience.TotalMilliseconds;
        do await Task.Delay(GatherIntervalMs).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        while (flood.Services.Members.IsAnyStarting() && Environment.TickCount64 < deadline);
        lock (_gate) _gathering = null;
        await Task.WhenAll(SplitIntoPasses(requests).Select(RunAsync)).ConfigureAwait(false);
    }

    /// <summary>
    /// Groups the requests that have a similar amount to read. A member that resumes near the end of the log then does
    /// not wait for a new group, and a singleton task does not wait for jobs.
    /// </summary>
    internal static List<List<Request>> SplitIntoPasses(List<Request> requests)
    {
        List<List<Request>> passes = [];
        foreach (var request in requests.OrderByDescending(request => request.Length))
        {
            var shared = passes.Find(pass => pass[0].Group.IsSingleton == request.Group.IsSingleton
                && pass[0].Length <= MaxLengthRatio * request.Length);
            if (shared is null) passes.Add([request]);
            else shared.Add(request);
        }
        return passes;
    }

    private async Task RunAsync(List<Request> requests)
    {
        try
        {
            await ReadPagesAsync(requests).ConfigureAwait(false);
            foreach (var request in requests) request.Result.SetResult(true);
        }
        catch (Exception e)
        {
            foreach (var request in requests) request.Result.TrySetException(e);
        }
    }

    private async Task ReadPagesAsync(List<Request> requests)
    {
        var (log, router) = (flood.CreateLogReader(), new LogRouter());
        var topics = new HashSet<byte[]>(Utf8NameComparer.Comparer) { LogRouter.RecordTopic };
        foreach (var tail in requests.Select(request => request.Tail))
        {
            tail.Attach(router);
            if (tail.Topic is { } topic) topics.UnionWith([topic, LogRouter.RelocationTopic]);
        }
        var (first, _) = await log.GetBoundsAsync(CancellationToken.None).ConfigureAwait(false);
        var (start, end) = (Math.Max(first, requests.Min(one => one.From)), requests.Max(one => one.Before));
        var (next, unfilteredUntil, reportedAt) = (start, 0L, Environment.TickCount64);
        while (next < end && requests.Count > 0)
        {
            var filter = next < unfilteredUntil ? null : topics;
            var page = await log.ReadPageAsync(next, Math.Min(end, next + JobVicinity), filter).ConfigureAwait(false);
            next = Route(router, page, isFiltered: filter is not null, ref unfilteredUntil);
            await DeliverAsync(requests).ConfigureAwait(false);
            if (Environment.TickCount64 - reportedAt < ProgressInterval.TotalMilliseconds) continue;
            reportedAt = Environment.TickCount64;
            flood.Log.Info(
                "Flood '{Flood}': {Members} group members are catching up on this node's log, and have passed {Read} "
                    + "of {Total} messages",
                flood.Name, requests.Count, next - start, end - start);
        }
    }

    /// <summary>Routes a page, and returns the next position to read. A filtered page ends at its first job.</summary>
    private static long Route(LogRouter router, LogRangePage page, bool isFiltered, ref long unfilteredUntil)
    {
        lock (router.Gate)
        {
            foreach (var message in page.Messages)
            {
                router.Route(message);
                if (router.ConsumersOf(message) is null) continue;
                unfilteredUntil = message.Position + JobVicinity;
                if (isFiltered) return message.Position + 1;
            }
            return page.Next;
        }
    }

    /// <summary>Lets the members process a page, and drops those that are slow, have failed or have ended.</summary>
    private static async Task DeliverAsync(List<Request> requests)
    {
        foreach (var request in requests)
        {
            var batch = request.Tail.Take(reportsAllRanges: true);
            request.Receiving = Task.Run(() => request.Receive(batch), request.Ended);
        }
        await Task.WhenAll(requests.Select(request => request.Receiving)).WaitAsync(Patience)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var request in requests.FindAll(request => !request.Receiving.IsCompletedSuccessfully))
        {
            requests.Remove(request);
            await request.Tail.DisposeAsync().ConfigureAwait(false);
            request.Result.SetResult(false);
        }
    }

    /// <summary>A member's request for a range of the log.</summary>
    /// <param name="Group">The member's group.</param>
    /// <param name="From">The first position that the member needs.</param>
    /// <param name="Before">The exclusive end.</param>
    /// <param name="Receive">Takes the member's part of each page, which can reach beyond the range.</param>
    /// <param name="Ended">Fires when the member has ended.</param>
    internal sealed record Request(
        GroupDefinition Group, long From, long Before, Action<LogTailBatch> Receive, CancellationToken Ended)
    {
        /// <summary>Holds one page at a time, and so needs no limit of its own.</summary>
        public LogTail Tail { get; } = new(Group.Topic, () => { }) { Group = Group, MaxBytes = long.MaxValue };

        public long Length => Math.Max(0, Before - From);

        public Task Receiving { get; set; } = Task.CompletedTask;

        public TaskCompletionSource<bool> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
