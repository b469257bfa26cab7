namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>A registration that cannot work is refused with the remedy.</summary>
public sealed class RegistrationTests : OutboxTest
{
    [Theory]
    [InlineData("MessageId=sequence", "The outbox of ShopDb needs flood.message-id = content")]
    [InlineData("Store:Path=", "The outbox of ShopDb needs a store")]
    public Task Unsuitable_setting_fails_the_start(string setting, string message) =>
        ThrowsAsync<FloodConfigurationException>(message, Build([setting]).StartAsync);

    [Fact]
    public Task Model_without_the_outbox_fails_the_start() => ThrowsAsync<FloodConfigurationException>(
        "modelBuilder.AddFloodOutbox()",
        Build(configure: services => services.AddFloodOutbox<PlainDb>()
            .AddDbContext<PlainDb>(options => options.UseSqlite(ConnectionString()))).StartAsync);

    [Fact]
    public Task Transient_context_is_refused_because_another_instance_would_be_saved() =>
        ThrowsAsync<InvalidOperationException>("transient", () => Build(configure: services => services
            .AddDbContext<ShopDb>(options => options.UseSqlite(ConnectionString()), ServiceLifetime.Transient))
            .CommitAsync("note"));

    [Fact]
    public async Task Second_context_has_its_own_outbox_and_flood_and_may_take_the_outbox_in_its_constructor()
    {
        var shop = Build([$"Instances:audit:Store:Path={Folder}/audit-flood.db"], services => services
            .AddScoped(scope => new AuditDb(ConnectionString("audit"), scope.GetService<IFloodOutbox<AuditDb>>()!))
            .AddFloodOutbox<AuditDb>("audit")
            .AddSingleton<Recorder<int>>().AddFloodSubscriber<Recorder<int>, int>("saves", flood: "audit"));
        await using var scope = shop.Services.CreateAsyncScope();
        var db = scope.ServiceProvider.GetRequiredService<AuditDb>();
        await db.Database.EnsureCreatedAsync();
        await shop.StartAsync();
        await db.SaveChangesAsync();
        await shop.Services.WhenFloodIdleAsync(Eventually.DefaultTimeout, "audit");
        Assert.Equal([1], shop.Recorded<int>().Values);
        await ThrowsAsync<InvalidOperationException>("IFloodOutbox<ShopDb>", () => shop.CommitAsync("ambiguous"));
    }

    [Fact]
    public async Task Context_that_opens_its_connection_in_its_constructor_is_relayed()
    {
        var shop = Build(configure: services => services.AddFloodOutbox<EagerDb>()
            .AddDbContext<EagerDb>(options => options.UseSqlite(ConnectionString("eager"))));
        await using var scope = shop.Services.CreateAsyncScope();
        var db = scope.ServiceProvider.GetRequiredService<EagerDb>();
        await db.Database.EnsureCreatedAsync();
        await shop.StartAsync();
        await scope.ServiceProvider.GetRequiredService<IFloodOutbox<EagerDb>>().PublishAsync("notes", "note");
        await db.SaveChangesAsync();
        await shop.ExpectAsync("note");
    }

    [Fact]
    public Task Context_that_needs_a_request_fails_the_start() => ThrowsAsync<FloodConfigurationException>(
        "The outbox of ShopDb cannot create its context. The relay resolves ShopDb outside any request",
        Build(configure: services => services.AddScoped<ShopDb>(_ => throw new InvalidOperationException("No tenant.")))
            .StartAsync);

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Required_columns_on_every_entity_work_or_the_warning_names_them(bool refusesDefaults)
    {
        var shop = Build(configure: services =>
            services.AddFloodOutbox<StampedDb>().AddDbContext<StampedDb>(options => Use(options, "stamped")));
        await using var scope = shop.Services.CreateAsyncScope();
        var db = scope.ServiceProvider.GetRequiredService<StampedDb>();
        await db.Database.EnsureCreatedAsync();
        if (refusesDefaults)
            await db.Database.ExecuteSqlRawAsync(
                "CREATE TRIGGER refuse BEFORE INSERT ON FloodOutboxIdentity BEGIN SELECT RAISE(FAIL, 'No'); END");
        await shop.StartAsync();
        await scope.ServiceProvider.GetRequiredService<IFloodOutbox<StampedDb>>().PublishAsync("notes", "note");
        await db.SaveChangesAsync();
        if (!refusesDefaults) await shop.ExpectAsync("note");
        else
            Assert.Contains(
                "Author, Changed, Stamp. Make these properties optional",
                (await shop.Log.WaitForAsync("cannot relay")).Exception?.Message, StringComparison.Ordinal);
    }

    private static async Task ThrowsAsync<T>(string text, Func<Task> action)
        where T : Exception =>
        Assert.Contains(text, (await Assert.ThrowsAsync<T>(action)).Message, StringComparison.Ordinal);

    private sealed class PlainDb(DbContextOptions<PlainDb> options) : DbContext(options);

    private sealed class StampedDb(DbContextOptions<StampedDb> options) : DbContext(options)
    {
        public override Task<int> SaveChangesAsync(CancellationToken cancellationToken = default)
        {
            foreach (var entry in ChangeTracker.Entries()) entry.Property("Author").CurrentValue = "someone";
            return base.SaveChangesAsync(cancellationToken);
        }

        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            foreach (var type in modelBuilder.AddFloodOutbox().Model.GetEntityTypes().ToList())
            {
                var entity = modelBuilder.Entity(type.ClrType);
                entity.Property<string>("Author").IsRequired();
                entity.Property<DateTime>("Changed");
                entity.Property<Guid>("Stamp");
            }
        }
    }

    private sealed class EagerDb : DbContext
    {
        public EagerDb(DbContextOptions<EagerDb> options)
            : base(options) => Database.OpenConnection();

        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.AddFloodOutbox();
    }

    private sealed class AuditDb(string connection, IFloodOutbox outbox) : DbContext
    {
        public override async Task<int> SaveChangesAsync(CancellationToken cancellationToken = default)
        {
            await outbox.PublishAsync("saves", 1, null, cancellationToken);
            return await base.SaveChangesAsync(cancellationToken);
        }

        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) =>
            optionsBuilder.UseSqlite(connection);

        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.AddFloodOutbox().Entity<FloodOutboxMessage>().ToTable("audit_outbox")
                .HasQueryFilter(row => row.Topic == "a filter that the relay must ignore");
    }
}
