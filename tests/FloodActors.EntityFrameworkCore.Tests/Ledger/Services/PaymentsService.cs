using Npgsql;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

/// <summary>Sends transfers to <see cref="AccountsService"/>, and records their confirmations and reminders.</summary>
internal sealed class PaymentsService(PaymentsDb db, IFloodInbox inbox, IFloodOutbox outbox, HandlerGate.Call call)
    : IFloodHandler<PaymentsService.TransferCredited>, IFloodHandler<PaymentsService.ReminderDue>
{
    public const string Name = "payments";

    public static void Register(IServiceCollection services, string database, FloodOutboxOptions outbox) => services
        .AddDbContext<PaymentsDb>(options => options.UseLedgerDatabase(database))
        .AddFloodOutbox<PaymentsDb>(outbox)
        .AddFloodInbox()
        .AddScoped<PaymentsService>()
        .AddFloodConsumer<PaymentsService, TransferCredited>("credits", Name)
        .AddFloodConsumer<PaymentsService, ReminderDue>("reminders", Name);

    public Task SendAsync(Transfer transfer, bool commits) => InTransactionAsync(commits, async () =>
    {
        var (id, dueAt) = (transfer.Id, DateTimeOffset.UtcNow + transfer.RemindAfter);
        db.Transfers.Add(transfer);
        await outbox.PublishAsync("transfers", new TransferSent(id, transfer.AccountId, transfer.Amount));
        await outbox.ScheduleAsync("reminders", new ReminderDue(id), dueAt, new() { Id = $"{id}" });
    });

    public Task CancelAsync(int transferId, bool commits) =>
        InTransactionAsync(commits, () => AddCancellationAsync(transferId));

    /// <summary>Has two steps, so that a fault in the second makes the retry skip the first.</summary>
    public async Task HandleAsync(MessageContext<TransferCredited> context)
    {
        var id = context.Value.TransferId;
        await inbox.RunOnceAsync(db, "confirm", () =>
        {
            db.Confirmations.Add(new Confirmation(id));
            return db.SaveChangesAsync();
        });
        await inbox.RunOnceAsync(db, "cancel the reminder", async () =>
        {
            if (await db.Transfers.FindAsync(id) is { CancelsWhenConfirmed: true }) await AddCancellationAsync(id);
            await db.SaveChangesAsync();
            await call.OnSavedAsync();
        });
    }

    public Task HandleAsync(MessageContext<ReminderDue> context) => inbox.RunOnceAsync(db, async () =>
    {
        db.Reminders.Add(new Reminder(context.Value.TransferId));
        await db.SaveChangesAsync();
        await call.OnSavedAsync();
    });

    private Task AddCancellationAsync(int transferId)
    {
        db.Cancellations.Add(new Cancellation(transferId));
        return outbox.CancelScheduledAsync("reminders", $"{transferId}");
    }

    private async Task InTransactionAsync(bool commits, Func<Task> work)
    {
        // EF Core ignores a connection that breaks while it releases a savepoint, and then does not retry the commit.
        db.Database.AutoSavepointsEnabled = false;
        try
        {
            await db.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
            {
                db.ChangeTracker.Clear();
                await work();
                await using var transaction = await db.Database.BeginTransactionAsync();
                await db.SaveChangesAsync();
                await (commits ? transaction.CommitAsync() : transaction.RollbackAsync());
            });
        }
        catch (DbUpdateException e)
            when (e.InnerException is PostgresException { SqlState: PostgresErrorCodes.UniqueViolation })
        {
            // An earlier attempt has committed, but the server crashed before it could answer.
        }
    }

    internal sealed record TransferSent(int TransferId, int AccountId, int Amount);

    internal sealed record TransferCredited(int TransferId);

    internal sealed record ReminderDue(int TransferId);
}
