using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>A row that is never saved, or is saved where no relay reads, gets a warning. No other row does.</summary>
public sealed class LostRowTests : OutboxTest
{
    private const string Unsaved = "without saving";
    private const string Elsewhere = "another connection string";

    [Theory]
    [InlineData("before the save", false, 0), InlineData("after the save", false, 1)]
    [InlineData("after the save", true, 0)]
    public async Task Interceptor_that_publishes_is_warned_unless_a_save_follows(string at, bool savesAgain, int count)
    {
        var shop = Build(configure: services => services.AddDbContext<ShopDb>((scope, options) =>
            Use(options).AddInterceptors(new Publisher(scope.GetRequiredService<IFloodOutbox>(), at))));
        await shop.InScopeAsync(async (db, _) =>
        {
            db.Orders.Add(new Order(1));
            await db.SaveChangesAsync();
            if (savesAgain) await db.SaveChangesAsync();
        });
        Assert.Equal((count, 1 - count), (shop.Log.With(Unsaved).Count, (await RowsAsync()).Count));
    }

    [Fact]
    public async Task Save_that_does_not_accept_its_changes_is_no_mistake()
    {
        var shop = Build();
        await shop.InScopeAsync(async (db, outbox) =>
        {
            await outbox.PublishAsync("notes", "note");
            await db.SaveChangesAsync(acceptAllChangesOnSuccess: false);
        });
        Assert.Empty(shop.Log.With(Unsaved));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Each_context_from_a_factory_that_publishes_after_its_save_is_warned(bool isPooled)
    {
        var shop = Build(configure: services => _ = isPooled
            ? services.AddPooledDbContextFactory<ShopDb>(options => Use(options))
            : services.AddDbContextFactory<ShopDb>(options => Use(options)));
        await using (var scope = shop.Services.CreateAsyncScope())
        {
            await WorkAsync(scope, savesLast: true);
            await WorkAsync(scope, savesLast: true);
            Assert.Empty(shop.Log.With(Unsaved));
            await WorkAsync(scope, savesLast: false);
            await WorkAsync(scope, savesLast: true);
            Assert.Single(shop.Log.With(Unsaved));
            await WorkAsync(scope, savesLast: false);
        }
        Assert.Equal(2, shop.Log.With(Unsaved).Count);

        async Task WorkAsync(IServiceScope scope, bool savesLast)
        {
            await using var db =
                await shop.Services.GetRequiredService<IDbContextFactory<ShopDb>>().CreateDbContextAsync();
            await db.SaveChangesAsync();
            await scope.ServiceProvider.GetRequiredService<IFloodOutbox<ShopDb>>().For(db).PublishAsync("notes", "x");
            if (savesLast) await db.SaveChangesAsync();
        }
    }

    [Fact]
    public async Task Context_that_is_saved_after_the_scope_of_its_outbox_is_no_mistake()
    {
        var shop = Build();
        await using (var db = Open())
        {
            await using (var scope = shop.Services.CreateAsyncScope())
                await scope.ServiceProvider.GetRequiredService<IFloodOutbox<ShopDb>>().For(db).PublishAsync("notes", 1);
            await db.SaveChangesAsync();
        }
        Assert.Empty(shop.Log.With(Unsaved));
    }

    [Fact]
    public async Task Database_that_is_chosen_when_the_connection_opens_is_warned_unless_the_relay_chooses_it_too()
    {
        await using (var tenant = Open("tenant")) await tenant.Database.EnsureCreatedAsync();
        var shop = await Build(configure: services => services.AddScoped<Tenant>().AddDbContext<ShopDb>(
            (scope, options) => Use(options, "placeholder").AddInterceptors(
                new LateConnection(() => ConnectionString(scope.GetRequiredService<Tenant>().Name))))).StartAsync();
        await Eventually.Holds(() => shop.IsRelaying, "the relay runs");
        await shop.CommitAsync("note");
        await shop.ExpectAsync("note");
        Assert.Empty(shop.Log.With(Elsewhere));
        await using var scope = shop.Services.CreateAsyncScope();
        scope.ServiceProvider.GetRequiredService<Tenant>().Name = "tenant";
        await scope.ServiceProvider.GetRequiredService<IFloodOutbox>().PublishAsync("notes", "lost");
        await scope.ServiceProvider.GetRequiredService<ShopDb>().SaveChangesAsync();
        Assert.Single(shop.Log.With(Elsewhere));
    }

    [Fact]
    public async Task Model_that_selects_another_table_is_warned()
    {
        var shop = await Build(configure: services => services.AddScoped<Tenant>().AddFloodOutbox<TenantDb>()
            .AddDbContext<TenantDb>(options => Use(options).ReplaceService<IModelCacheKeyFactory, ModelPerTenant>()))
            .StartAsync();
        foreach (var (name, warnings) in new[] { ("shop", 0), ("tenant", 1) })
        {
            await using var scope = shop.Services.CreateAsyncScope();
            scope.ServiceProvider.GetRequiredService<Tenant>().Name = name;
            await scope.ServiceProvider.GetRequiredService<IFloodOutbox<TenantDb>>().PublishAsync("notes", "note");
            Assert.Equal(warnings, shop.Log.With(Elsewhere).Count);
        }
    }

    private sealed class Tenant
    {
        public string Name { get; set; } = "shop";
    }

    private sealed class TenantDb(DbContextOptions<TenantDb> options, Tenant tenant) : DbContext(options)
    {
        public string Schema => tenant.Name;

        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.HasDefaultSchema(Schema).AddFloodOutbox();
    }

    private sealed class ModelPerTenant : IModelCacheKeyFactory
    {
        public object Create(DbContext context, bool designTime) => (((TenantDb)context).Schema, designTime);
    }

    private sealed class LateConnection(Func<string> choose) : DbConnectionInterceptor
    {
        public override ValueTask<InterceptionResult> ConnectionOpeningAsync(
            DbConnection connection, ConnectionEventData eventData, InterceptionResult result,
            CancellationToken cancellationToken = default)
        {
            Assert.IsType<SqliteConnection>(connection).ConnectionString = choose();
            return new(result);
        }
    }

    /// <summary>Publishes once, like a dispatcher of domain events.</summary>
    private sealed class Publisher(IFloodOutbox outbox, string at) : SaveChangesInterceptor
    {
        private bool _hasPublished;

        public override async ValueTask<InterceptionResult<int>> SavingChangesAsync(
            DbContextEventData eventData, InterceptionResult<int> result, CancellationToken cancellationToken = default)
        {
            await PublishAtAsync("before the save");
            return result;
        }

        public override async ValueTask<int> SavedChangesAsync(
            SaveChangesCompletedEventData eventData, int result, CancellationToken cancellationToken = default)
        {
            await PublishAtAsync("after the save");
            return result;
        }

        private async Task PublishAtAsync(string point)
        {
            if (point != at || _hasPublished) return;
            _hasPublished = true;
            await outbox.PublishAsync("notes", "event");
        }
    }
}
