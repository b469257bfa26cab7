using FloodActors.Jobs;

namespace FloodActors.EntityFrameworkCore.Tests.Recordings;

// Records the work that the store holds: that of durable subscriptions, groups, the schedule and jobs.
internal sealed partial class Recorder
{
    private static Dictionary<string, string> Tenant => new() { ["tenant"] = "acme" };

    private async Task RecordSubscriptionsAsync()
    {
        await PublishAsync("audit", "done audit 1", WorkState.Finished);
        await PublishAsync("audit", "rejected audit", WorkState.DeadLettered, failures: 1);
        await PublishAsync("audit", "done audit 2", WorkState.Finished);
        await PublishInterruptedAsync("audit", "interrupted audit");
        await PublishAsync("audit", "waiting audit 1", WorkState.Unfinished);
        await PublishAsync("audit", "waiting audit 2", WorkState.Unfinished);
        await PublishAsync("refunds", "done refund", WorkState.Finished);
        await WhenCalledAsync("done refund");
    }

    private async Task RecordGroupAsync()
    {
        var letters = Flood.GroupDeadLetters("orders", "billing");
        await PublishAsync("orders", "done order 1", WorkState.Finished, "Ann");
        await PublishAsync("orders", "rejected order", WorkState.DeadLettered, "Ann", failures: 1);
        await PublishAsync("orders", "failing order", WorkState.DeadLettered, "Bob", RecordedShop.MaxAttempts);
        var unwanted = await PublishAsync("orders", "rejected order to discard", WorkState.Discarded, "Cay");
        await WaitUntilAsync(async () => (await letters.ListAsync()).Count == 3, "billing has the dead letters");
        await letters.DiscardAsync(unwanted);

        await PublishInterruptedAsync("orders", "interrupted order", "Dan");
        await PublishAsync("orders", "waiting order 1", WorkState.Unfinished, "Dan");
        await PublishAsync("orders", "waiting order 2", WorkState.Unfinished, "Dan");
        await PublishAsync("orders", "delayed order", WorkState.Unfinished, "Eve");
        await PublishAsync("orders", "postponed order", WorkState.Postponed, "Fay");
        await PublishAsync("orders", "order behind the postponed one", WorkState.Postponed, "Fay");
        // This message finishes although earlier ones have not, so an offset cannot describe the progress.
        await PublishAsync("orders", "done order 2", WorkState.Finished, "Ann");
        foreach (var name in new[] { "delayed order", "postponed order", "done order 2" }) await WhenCalledAsync(name);
    }

    private async Task RecordGroupWithoutMemberAsync()
    {
        var (topic, letters) = (Flood.Topic<Shipment>("shipments"), Flood.GroupDeadLetters("shipments", "shipping"));
        await using (await topic.ConsumeAsync("shipping", context => script.HandleAsync(RecordedShop.CallOf(context))))
        {
            await AddAsync(new Parcel("done parcel", 250), WorkState.Finished);
            await AddAsync(new Letter("rejected letter to retry"), WorkState.Unfinished);
            await WhenCalledAsync("done parcel");
            await WaitUntilAsync(async () => (await letters.ListAsync()).Count == 1, "shipping has the dead letter");
        }
        await letters.RetryAsync();
        await AddAsync(new Parcel("waiting parcel", 500), WorkState.Unfinished);
        await AddAsync(new Letter("waiting letter"), WorkState.Unfinished);

        async Task AddAsync(Shipment shipment, WorkState state) =>
            recording.Work.Add(new(topic.Name, shipment.Name, state) { Id = $"{await topic.PublishAsync(shipment)}" });
    }

    private async Task RecordPausedGroupAsync()
    {
        await PublishAsync("mails", "done mail", WorkState.Finished);
        await WhenCalledAsync("done mail");
        await Flood.PauseGroupAsync("mailing");
        await PublishAsync("mails", "paused mail", WorkState.Paused);
    }

    private async Task RecordScheduleAsync()
    {
        await ScheduleAsync("done reminder", recording.StartedAt, WorkState.Finished);
        await ScheduleAsync("due reminder", recording.WhileDown, WorkState.Unfinished);
        await ScheduleAsync("replaced reminder", recording.WhileDown, WorkState.Cancelled, id: "moved");
        await ScheduleAsync("later reminder", recording.Later, WorkState.Scheduled, id: "moved");
        await ScheduleAsync("cancelled reminder", recording.WhileDown, WorkState.Cancelled, id: "unwanted");
        await Flood.CancelScheduledAsync("orders", "unwanted");
        await WhenCalledAsync("done reminder");

        Task ScheduleAsync(string name, DateTimeOffset dueAt, WorkState state, string? id = null)
        {
            recording.Work.Add(new("orders", name, state) { Headers = Tenant });
            return Flood.Topic<Chore>("orders")
                .ScheduleAsync(new Chore(name, name), dueAt, new() { Id = id, Headers = Tenant });
        }
    }

    private async Task RecordJobsAsync()
    {
        using var scope = host.Services.CreateScope();
        var jobs = scope.ServiceProvider.GetRequiredService<IFloodJobs>();
        await WhenAsync(await AddAsync("done export", WorkState.Finished), JobState.Succeeded);
        await WhenAsync(await AddAsync("rejected export", WorkState.DeadLettered), JobState.DeadLettered);
        await WhenAsync(await AddAsync("running export", WorkState.Unfinished), JobState.Running);
        await WhenAsync(await AddAsync("postponed export", WorkState.Postponed), JobState.Retrying);
        var unwanted = await AddAsync("running export to cancel", WorkState.Cancelled);
        await WhenAsync(unwanted, JobState.Running);
        await jobs.CancelAsync(unwanted);
        await WhenAsync(unwanted, JobState.Cancelled);
        await AddAsync("due export", WorkState.Unfinished, recording.WhileDown);
        await AddAsync("later export", WorkState.Scheduled, recording.Later);
        await jobs.CancelAsync(await AddAsync("cancelled export", WorkState.Cancelled, recording.WhileDown));

        async Task<MessageId> AddAsync(string name, WorkState state, DateTimeOffset? dueAt = null)
        {
            var job = new Export(name);
            var id = await (dueAt is { } time ? jobs.ScheduleAsync(job, time) : jobs.EnqueueAsync(job));
            recording.Work.Add(new("flood-job.export", name, state) { Id = $"{id}" });
            return id;
        }

        Task WhenAsync(MessageId id, JobState state) =>
            WaitUntilAsync(async () => (await jobs.GetStatusAsync(id)).State == state, $"job {id} is {state}");
    }

    private async Task RecordRecurringJobsAsync()
    {
        foreach (var job in recording.RecurringJobs)
        {
            if (job.HasRun) await WhenCalledAsync($"{job.Name} {job.DueAt:u}");
            if (job.Override is not null)
                await host.Services.GetRequiredService<IFloodRecurringJobs>().OverrideAsync(job.Name, job.Override);
        }
    }

    private async Task PublishInterruptedAsync(string topic, string name, string? key = null)
    {
        await PublishAsync(topic, name, WorkState.Unfinished, key, Script.FailuresBeforeInterruption);
        await WhenCalledAsync(name, Script.FailuresBeforeInterruption + 1);
    }

    private async Task<MessageId> PublishAsync(
        string topic, string name, WorkState state, string? key = null, int? failures = null)
    {
        var id = await Flood.Topic<Chore>(topic).PublishAsync(new Chore(name, key ?? ""), new() { Headers = Tenant });
        recording.Work.Add(
            new(topic, name, state) { Id = $"{id}", Headers = Tenant, OrderingKey = key, Failures = failures });
        return id;
    }
}
