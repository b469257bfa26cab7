namespace FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

/// <summary>Has a generated key, so that only the inbox prevents a second row for an occurrence.</summary>
internal sealed record Report(DateTimeOffset DueAt, int Id = 0);

internal sealed class ReportsDb(DbContextOptions<ReportsDb> options) : DbContext(options)
{
    public DbSet<Report> Reports => Set<Report>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddFloodInbox();
}

/// <summary>Writes a report every two seconds.</summary>
internal sealed class ReportsService(ReportsDb db, IFloodInbox inbox, HandlerGate.Call call)
    : IFloodHandler<JobOccurrence>
{
    public const string Name = "reports";

    public static void Register(IServiceCollection services, string database) => services
        .AddDbContext<ReportsDb>(options => options.UseLedgerDatabase(database))
        .AddFloodInbox()
        .AddFloodRecurringJob<ReportsService>(Name, "*/2 * * * * *");

    public Task HandleAsync(MessageContext<JobOccurrence> context) => inbox.RunOnceAsync(db, async () =>
    {
        db.Reports.Add(new Report(context.Value.DueAt));
        await db.SaveChangesAsync();
        await call.OnSavedAsync();
    });
}
