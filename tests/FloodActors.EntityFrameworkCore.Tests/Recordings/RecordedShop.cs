using Akka.Hosting;
using FloodActors.Jobs;
using Microsoft.Extensions.Hosting;

namespace FloodActors.EntityFrameworkCore.Tests.Recordings;

/// <summary>A call of one of the shop's handlers.</summary>
internal sealed record HandlerCall(string Name, FloodMessage Message, int Attempt, CancellationToken Cancellation);

/// <summary>
/// The service whose data is recorded. The recorder and the test differ only in what its handlers do. The recordings
/// contain the names of its topics, groups, jobs, steps and tables, so do not change them.
/// </summary>
internal static class RecordedShop
{
    public const int MaxAttempts = 4;

    /// <summary>The group of each topic. The builder does not register <c>shipping</c>.</summary>
    public static Dictionary<string, string> Groups { get; } = new()
    {
        ["orders"] = "billing", ["mails"] = "mailing", ["payments"] = "ledger", ["shipments"] = "shipping",
        ["flood-job.export"] = "export",
    };

    /// <summary>The topics of the durable subscriptions, each of which is named after its topic.</summary>
    public static string[] Subscriptions { get; } = ["audit", "refunds"];

    public static HostApplicationBuilder CreateBuilder(
        Recording recording, string folder, Func<HandlerCall, Task> handler,
        Action<AkkaConfigurationBuilder>? configureAkka = null)
    {
        var builder = CreateNode(recording, "shop-1", folder, configureAkka);
        var services = builder.Services.AddSingleton(handler);
        services.AddFloodConsumer<Handler<Chore>, Chore>(
            "orders", "billing", new() { OrderingKey = chore => chore.Customer, MaxAttempts = MaxAttempts });
        services.AddFloodConsumer<Handler<Chore>, Chore>("mails", "mailing");
        foreach (var topic in Subscriptions)
        {
            services.AddFloodSubscriber<Handler<Chore>, Chore>(
                topic, new() { DurableName = topic, MaxAttempts = MaxAttempts });
        }
        if (!recording.HasSequenceIds) services.AddFloodJob<Export, Handler<Export>>("export");
        foreach (var job in recording.RecurringJobs) services.AddFloodRecurringJob<RunHandler>(job.Name, job.Cron);
        if (!recording.HasOutbox) return builder;

        services.AddDbContext<ShopDb>(options => options.UseSqlite(DatabaseIn(folder)));
        services.AddFloodOutbox<ShopDb>(new() { KeepUntilFinished = recording.KeepsRows });
        if (!recording.HasInbox) return builder;

        // Receipts expire by the system's clock, which a test cannot set.
        services.AddFloodInbox(new() { Retention = TimeSpan.FromDays(50 * 365) });
        services.AddFloodConsumer<Ledger, Chore>("payments", "ledger");
        return builder;
    }

    /// <summary>Creates a host with a node and a store, but without handlers.</summary>
    public static HostApplicationBuilder CreateNode(
        Recording recording, string name, string folder, Action<AkkaConfigurationBuilder>? configureAkka = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "Shop" });
        builder.Configuration["Flood:NodeName"] = name;
        builder.Configuration["Flood:Store:Path"] = Path.Combine(folder, $"{name}.db");
        builder.Configuration["Flood:MessageId"] = recording.HasSequenceIds ? "sequence" : "content";
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"), configureAkka: configureAkka);
        return builder;
    }

    public static string DatabaseIn(string folder) => $"Data Source={Path.Combine(folder, "shop.db")};Pooling=False";

    public static HandlerCall CallOf<T>(MessageContext<T> context)
        where T : IWork => new(context.Value.Name, context.Message, context.Attempt, context.Cancellation);

    public sealed class Handler<T>(Func<HandlerCall, Task> handler) : IFloodHandler<T>
        where T : IWork
    {
        public Task HandleAsync(MessageContext<T> context) => handler(CallOf(context));
    }

    private sealed class RunHandler(Func<HandlerCall, Task> handler) : IFloodHandler<JobOccurrence>
    {
        public Task HandleAsync(MessageContext<JobOccurrence> context) => handler(new HandlerCall(
            $"{context.Value.Job} {context.Value.DueAt:u}", context.Message, context.Attempt, context.Cancellation));
    }

    /// <summary>Books a payment through the inbox. The customer <c>steps</c> gets a step with a name.</summary>
    private sealed class Ledger(ShopDb db, IFloodInbox inbox, Func<HandlerCall, Task> handler) : IFloodHandler<Chore>
    {
        public async Task HandleAsync(MessageContext<Chore> context)
        {
            if (context.Value.Customer == "steps") await inbox.RunOnceAsync(db, "book", BookAsync);
            else await inbox.RunOnceAsync(db, BookAsync);
            await handler(CallOf(context));

            Task BookAsync()
            {
                db.Add(new Booking { Name = context.Value.Name });
                return db.SaveChangesAsync();
            }
        }
    }
}

/// <summary>The effect of a payment. It has no unique name, so that a repeated effect is a second row.</summary>
internal sealed class Booking
{
    public int Id { get; set; }

    public required string Name { get; set; }
}

internal sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
{
    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Booking>();
        modelBuilder.AddFloodOutbox().AddFloodOutboxState().AddFloodInbox();
    }
}
