using FloodActors.Jobs;
using Microsoft.Extensions.Hosting;

namespace FloodActors.EntityFrameworkCore.Tests.Recordings;

// Records the work that the application's database holds: outbox rows and inbox receipts.
internal sealed partial class Recorder
{
    private static async Task CreateDatabaseAsync(IHost host)
    {
        using var scope = host.Services.CreateScope();
        await scope.ServiceProvider.GetRequiredService<ShopDb>().Database.EnsureCreatedAsync();
    }

    private async Task RecordDatabaseAsync()
    {
        await CommitAsync("orders", "done row", WorkState.Finished);
        await WhenCalledAsync("done row");
        // The recorder's validator rejects this row, and the test has no validator.
        await CommitAsync("refunds", "row that was too large", WorkState.Unfinished, customer: new('c', 300));
        await CommitPaymentAsync("done payment", WorkState.Finished);
        await CommitPaymentAsync("running payment", WorkState.Unfinished);
        await CommitPaymentAsync("running payment in steps", WorkState.Unfinished, customer: "steps");
        if (!recording.KeepsRows) return;

        // After the loss of the store, a postponed message and a dead letter run again from their first attempt.
        foreach (var name in new[] { "running kept row", "postponed kept row", "rejected kept row" })
        {
            await CommitAsync("orders", name, WorkState.Unfinished);
            await WhenCalledAsync(name);
        }
        await CommitScheduledAsync("kept");

        async Task CommitPaymentAsync(string name, WorkState state, string? customer = null)
        {
            await CommitAsync("payments", name, state, customer, hasReceipt: true);
            await WhenCalledAsync(name);
        }
    }

    /// <summary>Commits rows that no relay has seen. The host must not have started.</summary>
    private async Task RecordWaitingRowsAsync()
    {
        await CommitAsync("orders", "waiting row 1", WorkState.Unfinished, customer: "Gus");
        await CommitAsync("orders", "waiting row 2", WorkState.Unfinished, customer: "Gus");
        await CommitScheduledAsync("waiting");
        await CommitAsync("payments", "waiting payment", WorkState.Unfinished);
        await SaveAsync<IFloodJobOutbox>(async jobs =>
        {
            var job = new Export("export in a waiting row");
            var id = await jobs.EnqueueAsync(job);
            recording.Work.Add(new("flood-job.export", job.Name, WorkState.Unfinished) { Id = $"{id}" });
        });
    }

    private Task CommitAsync(
        string topic, string name, WorkState state, string? customer = null, bool hasReceipt = false) =>
        SaveAsync<IFloodOutbox>(async outbox =>
        {
            var id = await outbox.PublishAsync(topic, new Chore(name, customer ?? name), new() { Headers = Tenant });
            recording.Work.Add(new(topic, name, state)
            {
                Id = $"{id}", Headers = Tenant, OrderingKey = topic == "orders" ? customer : null,
                HasReceipt = hasReceipt,
            });
        });

    private Task CommitScheduledAsync(string kind) => SaveAsync<IFloodOutbox>(async outbox =>
    {
        await AddAsync($"due {kind} row", recording.WhileDown, WorkState.Unfinished);
        await AddAsync($"later {kind} row", recording.Later, WorkState.Scheduled);
        await AddAsync($"cancelled {kind} row", recording.Later, WorkState.Cancelled);
        await outbox.CancelScheduledAsync("orders", $"cancelled {kind} row");

        Task AddAsync(string name, DateTimeOffset dueAt, WorkState state)
        {
            recording.Work.Add(new("orders", name, state) { Headers = Tenant });
            return outbox.ScheduleAsync("orders", new Chore(name, name), dueAt, new() { Id = name, Headers = Tenant });
        }
    });

    private async Task SaveAsync<TOutbox>(Func<TOutbox, Task> write)
        where TOutbox : notnull
    {
        using var scope = host.Services.CreateScope();
        await write(scope.ServiceProvider.GetRequiredService<TOutbox>());
        await scope.ServiceProvider.GetRequiredService<ShopDb>().SaveChangesAsync();
    }
}
