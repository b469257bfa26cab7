using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox;

/// <content>Models and providers that differ from the usual ones.</content>
public partial class InboxTests
{
    [Fact]
    public Task Inbox_alone_works_in_a_pooled_context_with_other_names_converters_and_columns() =>
        HandleTwiceAndCleanUpAsync<CustomDb>();

    [Fact]
    public Task Provider_without_a_conditional_insert_recognises_a_duplicate() =>
        HandleTwiceAndCleanUpAsync<UnknownProviderDb>();

    private async Task HandleTwiceAndCleanUpAsync<TContext>()
        where TContext : CustomDb
    {
        Service[] instances = [Create(), Create()];
        await using var scope = instances[0].Services.CreateAsyncScope();
        var db = scope.ServiceProvider.GetRequiredService<TContext>();
        await db.GetService<IRelationalDatabaseCreator>().CreateTablesAsync();
        db.Add(new FloodInboxReceipt { Id = Guid.NewGuid() }).Property("Author").CurrentValue = "";
        await db.SaveChangesAsync();
        foreach (var instance in instances) await (await instance.StartAsync()).RunAsync("a");
        Assert.Equal([1, 0], instances.Select(instance => instance.Notes.Length));
        Assert.Equal(1, instances[1].Duplicates());
        var consumers = db.Set<FloodInboxReceipt>().IgnoreQueryFilters().Select(row => row.Consumer);
        await Eventually.HoldsAsync(async () => await consumers.ToListAsync() is ["work"], "the clean-up has run");
        Assert.Empty(instances.SelectMany(instance => instance.Log.Warnings));

        Service Create() => Build(
            call => call.Inbox.RunOnceAsync(
                call.Scope.GetRequiredService<TContext>(),
                () => call.Scope.GetRequiredService<Recorder<string>>().HandleAsync(call.Context)),
            services => services.AddFloodInbox().AddDbContextPool<TContext>(options => Use(options))
                .AddFloodConsumer<Worker, string>("jobs", "work")
                .AddFloodSubscriber<Recorder<string>, string>("notes"));
    }

    private class CustomDb(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            var receipt = modelBuilder.AddFloodInbox().Entity<FloodInboxReceipt>()
                .ToTable("order", Database.IsNpgsql() ? "sales" : null).HasQueryFilter(row => row.Consumer == "none");
            receipt.Property(row => row.Id).HasColumnName("key").HasConversion<string>();
            receipt.Property(row => row.ExpiresAtUnixMs).HasColumnName("expires at").HasConversion<double>();
            receipt.Property<string>("Author").IsRequired();
        }
    }

    private sealed class UnknownProviderDb(DbContextOptions options) : CustomDb(options)
    {
        public override DatabaseFacade Database => new UnknownProvider(this);

        private sealed class UnknownProvider(DbContext context) : DatabaseFacade(context)
        {
            public override string ProviderName => "Unknown";
        }
    }
}
