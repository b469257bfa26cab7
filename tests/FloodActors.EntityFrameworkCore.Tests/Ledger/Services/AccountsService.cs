using System.ComponentModel.DataAnnotations.Schema;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

internal sealed record Account([property: DatabaseGenerated(DatabaseGeneratedOption.None)] int Id, long Balance);

/// <summary>Has a generated key, so that only the inbox prevents a second row for a transfer.</summary>
internal sealed record Credit(int TransferId, int AccountId, int Amount, int Id = 0);

internal sealed class AccountsDb(DbContextOptions<AccountsDb> options) : DbContext(options)
{
    public DbSet<Account> Accounts => Set<Account>();

    public DbSet<Credit> Credits => Set<Credit>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.AddFloodOutbox().AddFloodOutboxState().AddFloodInbox();
}

/// <summary>Credits each transfer to its account, and tells <see cref="PaymentsService"/>.</summary>
internal sealed class AccountsService(AccountsDb db, IFloodInbox inbox, IFloodOutbox outbox, HandlerGate.Call call)
    : IFloodHandler<AccountsService.TransferSent>
{
    public const string Name = "accounts";

    public const int AccountCount = 20;

    /// <summary>A transfer to this account becomes a dead letter, after its handler has already saved.</summary>
    public const int ClosedAccount = 0;

    public static void Register(IServiceCollection services, string database, FloodOutboxOptions outbox) => services
        .AddDbContext<AccountsDb>(options => options.UseLedgerDatabase(database))
        .AddFloodOutbox<AccountsDb>(outbox)
        .AddFloodInbox()
        .AddFloodConsumer<AccountsService, TransferSent>("transfers", Name);

    public Task HandleAsync(MessageContext<TransferSent> context) => inbox.RunOnceAsync(db, async () =>
    {
        var (id, accountId, amount) = context.Value;
        await db.Accounts.Where(account => account.Id == accountId).ExecuteUpdateAsync(
            update => update.SetProperty(account => account.Balance, account => account.Balance + amount));
        db.Credits.Add(new Credit(id, accountId, amount));
        await outbox.PublishAsync("credits", new TransferCredited(id));
        await db.SaveChangesAsync();
        if (accountId == ClosedAccount) throw new DeadLetterException($"Account {accountId} is closed.");
        await call.OnSavedAsync();
    });

    internal sealed record TransferSent(int TransferId, int AccountId, int Amount);

    internal sealed record TransferCredited(int TransferId);
}
