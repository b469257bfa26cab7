namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <summary>Follows the guide's restore procedure, and checks what it repairs and what it does not.</summary>
[Trait("Tier", "Integration")]
public sealed class RestoreTests : StepTest
{
    private readonly DateTimeOffset _start = DateTimeOffset.UtcNow;

    [Fact]
    public async Task Replay_redoes_lost_steps_but_doubles_their_events_and_redoes_no_recurring_run()
    {
        var service = await StartAsync(suffix: "");
        await service.RunAsync("kept");
        await using var db = Open();
        var (effects, receipts) =
            (await db.Effects.MaxAsync(row => row.Id), await db.Receipts.Select(row => row.Id).ToListAsync());
        await service.RunAsync("lost");
        await service.Flood.Topic<JobOccurrence>("flood-recurring.yearly").PublishAsync(new("yearly", _start));
        await service.WhenIdleAsync();
        await ExpectAsync(receipts: 5, "invoice kept", "booking kept", "invoice lost", "booking lost", "statement");
        await service.DisposeAsync();
        await db.Effects.Where(row => row.Id > effects).ExecuteDeleteAsync();
        await db.Receipts.Where(row => !receipts.Contains(row.Id)).ExecuteDeleteAsync();

        await (await StartAsync(suffix: "-2")).WhenIdleAsync();
        await ExpectAsync(receipts: 5, "invoice kept", "booking kept", "invoice lost", "booking lost", "booking lost");
    }

    private static Task HandleAsync(Call call) => call.OnceAsync(async () =>
    {
        var isOrder = call.Context.Topic == "jobs";
        if (isOrder) await call.Outbox.PublishAsync("invoices", call.Value);
        await call.SaveAsync($"{(isOrder ? "invoice" : "booking")} {call.Value}");
    });

    private Task<Service> StartAsync(string suffix)
    {
        var options = new ConsumerOptions<string> { StartFrom = _start };
        var names = new Dictionary<string, string> { [$"billing{suffix}"] = "billing", [$"ledger{suffix}"] = "ledger" };
        return Build(
            HandleAsync,
            services => services.AddFloodInbox(new() { ConsumerNames = names }).AddFloodOutbox<WorkDb>()
                .AddFloodConsumer<Worker, string>("jobs", $"billing{suffix}", options)
                .AddFloodConsumer<Worker, string>("invoices", $"ledger{suffix}", options)
                .AddFloodRecurringJob<Statement>("yearly", "@yearly"),
            "Isolated=false", $"NodeName={Path.GetFileName(Folder)}", $"Port={FreePort.Next()}",
            $"Store:Path={Folder}/store.db").StartAsync();
    }

    private sealed class Statement(WorkDb db, IFloodInbox inbox) : IFloodHandler<JobOccurrence>
    {
        public Task HandleAsync(MessageContext<JobOccurrence> context) => inbox.RunOnceAsync(db, () =>
        {
            db.Add(new Effect { Text = "statement" });
            return db.SaveChangesAsync();
        });
    }
}
