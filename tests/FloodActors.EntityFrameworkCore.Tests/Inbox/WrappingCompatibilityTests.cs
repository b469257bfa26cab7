using FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;
using Microsoft.EntityFrameworkCore.ChangeTracking;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox;

/// <summary>Pins released behaviour of the wrapping inbox that its code shares with the steps.</summary>
public sealed class WrappingCompatibilityTests : StepTest
{
    [Fact]
    public async Task Handlers_with_an_SQLite_file_each_run_one_at_a_time()
    {
        var (release, files) = (Signal(), 0);
        var service = await Build(_ => release.Task, services => services
            .AddFloodInbox<WorkDb>(new() { LockTimeout = TimeSpan.FromMilliseconds(200) })
            .AddFloodConsumer<Worker, string>("jobs", "work")
            .AddScoped(_ =>
            {
                var db = Open($"tenant{Interlocked.Increment(ref files)}");
                db.Database.EnsureCreated();
                return db;
            })).StartAsync();
        await service.AppendAsync("a", "b");
        await service.Log.ExpectAsync("postpones message");
        release.SetResult();
        await service.WhenIdleAsync();
    }

    [Theory]
    [InlineData("one table of a hierarchy", true), InlineData("both tables of a hierarchy", false)]
    [InlineData("entities that share a row", true), InlineData("two new rows", false)]
    [InlineData("two binary keys", false), InlineData("a shared row whose key has a comparer", true)]
    [InlineData("complex and owned values in one table", true), InlineData("a complex value and another table", false)]
    [InlineData("a replacement that changes one table", true), InlineData("a replacement that changes both", false)]
    public async Task Caught_failure_without_a_savepoint_is_refused_only_for_several_rows(string save, bool commits)
    {
        var service = await Build(
            async call =>
            {
                var db = call.Scope.GetRequiredService<MappedDb>();
                db.Database.AutoSavepointsEnabled = false;
                if (save == "entities that share a row") db.Add(new Invoice { Id = 1, Lines = [new(), new()] });
                else if (save == "two binary keys") db.AddRange(new Blob { Id = [0] }, new Blob { Id = [1] });
                else if (save == "two new rows") db.AddRange(new Invoice(), new Invoice());
                else if (save == "a shared row whose key has a comparer")
                {
                    db.Remove(await db.Set<Depot>().SingleAsync());
                    await db.Set<Depot>().ExecuteDeleteAsync();
                }
                else if (save.Contains("replacement", StringComparison.Ordinal))
                {
                    db.Remove(new Car { Id = 1 });
                    db.Add(new Car { Id = 1, Name = "changed", Seats = commits ? 0 : 5 });
                }
                else if (save.Contains("complex", StringComparison.Ordinal))
                {
                    var missing = db.Attach(new Car { Id = 1 }).Entity;
                    missing.Engine.Power = 5;
                    if (commits) missing.Garage.City = "changed";
                    else missing.Name = "changed";
                }
                else
                {
                    var missing = db.Attach(new Car { Id = 1 }).Entity;
                    (missing.Name, missing.Seats) = ("changed", commits ? 0 : 5);
                }
                await Assert.ThrowsAnyAsync<DbUpdateException>(() => db.SaveChangesAsync());
                db.ChangeTracker.Clear();
            },
            services => services.AddFloodInbox<MappedDb>().AddScoped(_ => OpenMapped())
                .AddFloodConsumer<Worker, string>("jobs", "work", OneAttempt)).StartAsync();
        await using var reader = OpenMapped();
        await reader.Database.EnsureCreatedAsync();
        reader.AddRange(new Invoice { Id = 1 }, new Blob { Id = [1] }, new Depot { Id = new(1) });
        await reader.SaveChangesAsync();
        await service.RunAsync("a");
        if (commits) Assert.Empty(service.Failures.Failures);
        else AssertContains("without a savepoint", service.Failures.Of("a").Message);

        MappedDb OpenMapped() => new(Use(new DbContextOptionsBuilder(), "mapped").Options);
    }

    /// <summary>An application with many contexts may close the generic method at run time.</summary>
    [Fact]
    public void Registration_is_found_by_its_parameters() => Assert.NotNull(typeof(FloodInboxExtensions).GetMethod(
        "AddFloodInbox", [typeof(IServiceCollection), typeof(FloodInboxOptions), typeof(string)]));

    private class Vehicle
    {
        public int Id { get; set; }

        public string Name { get; set; } = "";
    }

    private sealed class Car : Vehicle
    {
        public int Seats { get; set; }

        public Address Garage { get; set; } = new();

        public Engine Engine { get; set; } = new();
    }

    private sealed class Engine
    {
        public int Power { get; set; }
    }

    private sealed class Depot
    {
        public DepotId Id { get; set; } = new(0);

        public Address Address { get; set; } = new();
    }

    /// <summary>Does not override <c>Equals</c>.</summary>
    private sealed class DepotId(int value)
    {
        public int Value => value;
    }

    private sealed class Invoice
    {
        public int Id { get; set; }

        public string Number { get; set; } = "taken";

        public Address Address { get; set; } = new();

        public List<Line> Lines { get; set; } = [];
    }

    private sealed class Line
    {
        public int Amount { get; set; }
    }

    private sealed class Blob
    {
        public byte[] Id { get; set; } = [];
    }

    private sealed class Address
    {
        public string City { get; set; } = "";
    }

    private sealed class MappedDb(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.AddFloodInbox().Entity<Vehicle>().UseTptMappingStrategy();
            modelBuilder.Entity<Car>().OwnsOne(car => car.Garage);
            modelBuilder.Entity<Car>().ComplexProperty(car => car.Engine);
            modelBuilder.Entity<Depot>().OwnsOne(depot => depot.Address);
            modelBuilder.Entity<Depot>().Property(depot => depot.Id).HasConversion(
                id => id.Value, value => new DepotId(value),
                new ValueComparer<DepotId>(
                    (one, other) => one!.Value == other!.Value, id => id.Value, id => new DepotId(id.Value)));
            modelBuilder.Entity<Blob>();
            modelBuilder.Entity<Invoice>().OwnsMany(invoice => invoice.Lines).ToJson();
            modelBuilder.Entity<Invoice>().OwnsOne(invoice => invoice.Address);
            modelBuilder.Entity<Invoice>().HasIndex(invoice => invoice.Number).IsUnique();
        }
    }
}
