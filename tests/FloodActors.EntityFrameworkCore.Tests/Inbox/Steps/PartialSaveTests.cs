using Microsoft.EntityFrameworkCore.Diagnostics;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <summary>Tests which failed saves a step may catch if EF Core has set no savepoint.</summary>
public sealed class PartialSaveTests : StepTest
{
    private const int TakenSeats = 5;

    [Theory]
    [InlineData("one table of a hierarchy", true), InlineData("both tables of a hierarchy", false)]
    [InlineData("entities that share a row", true), InlineData("a replacement that changes one table", true)]
    [InlineData("the first of two rows", true), InlineData("the second of two rows", false)]
    [InlineData("one row after another save", true), InlineData("two rows behind the handler's savepoint", true)]
    [InlineData("one row, and a hook adds another", true), InlineData("two rows, and a hook clears them", false)]
    [InlineData("one row, and a hook saves first", true), InlineData("two rows, and a hook saves afterwards", false)]
    [InlineData("two rows behind a savepoint in SQL", true), InlineData("two rows after an automatic one", false)]
    public async Task Caught_failure_without_a_savepoint_is_refused_only_if_rows_may_remain(string save, bool commits)
    {
        var service = await StartStepsAsync(async call =>
        {
            await using var db = OpenMapped();
            await call.Inbox.RunOnceAsync(db, async () =>
            {
                db.Database.AutoSavepointsEnabled = false;
                await PrepareFailingSaveAsync(db, save);
                await Assert.ThrowsAnyAsync<DbUpdateException>(() => db.SaveChangesAsync());
                if (save.Contains("savepoint", StringComparison.Ordinal))
                    await db.Database.ExecuteSqlRawAsync("ROLLBACK TO SAVEPOINT own");
                db.ChangeTracker.Clear();
            });
        });
        await using var reader = OpenMapped();
        await reader.Database.EnsureCreatedAsync();
        reader.AddRange(new Invoice { Id = 1 }, new Car { Id = 1, Seats = TakenSeats });
        await reader.SaveChangesAsync();
        await service.RunAsync("a");
        if (commits) Assert.Empty(service.Failures.Failures);
        else AssertContains("without a savepoint", service.Failures.Of("a").Message);
        Assert.Equal(1, await reader.Set<Invoice>().CountAsync());
        Assert.Equal(1, await reader.Set<Vehicle>().CountAsync());

        MappedDb OpenMapped() => new(Use(new DbContextOptionsBuilder(), "mapped").Options);
    }

    /// <summary>SQLite gets one statement at a time, in the order of the keys.</summary>
    private static async Task PrepareFailingSaveAsync(MappedDb db, string save)
    {
        Invoice[] secondIsTaken = [new() { Id = 2, Number = "free" }, new() { Id = 3 }];
        switch (save)
        {
            case "one table of a hierarchy":
                db.Attach(new Car { Id = 2 }).Entity.Name = "missing";
                break;
            case "both tables of a hierarchy":
                db.Add(new Car { Id = 2, Seats = TakenSeats });
                break;
            case "entities that share a row":
                db.Add(new Invoice { Id = 2, Lines = [new(), new()] });
                break;
            case "a replacement that changes one table":
                db.Remove(new Car { Id = 2 });
                db.Add(new Car { Id = 2, Name = "missing" });
                break;
            case "the first of two rows":
                db.AddRange(new Invoice { Id = 2 }, new Invoice { Id = 3, Number = "free" });
                break;
            case "the second of two rows":
                db.AddRange(secondIsTaken);
                break;
            case "one row after another save":
                Rename(db);
                db.Add(new Invoice { Id = 2 });
                break;
            case "two rows behind the handler's savepoint":
                db.Database.AutoSavepointsEnabled = true;
                await db.Database.CurrentTransaction!.CreateSavepointAsync("own");
                db.Database.AutoSavepointsEnabled = false;
                db.AddRange(secondIsTaken);
                break;
            case "two rows behind a savepoint in SQL":
                await db.Database.ExecuteSqlRawAsync("SELECT 1; SAVEPOINT own");
                db.AddRange(secondIsTaken);
                break;
            case "two rows after an automatic one":
                db.Database.AutoSavepointsEnabled = true;
                Rename(db);
                db.Database.AutoSavepointsEnabled = false;
                db.AddRange(secondIsTaken);
                break;
            case "one row, and a hook saves first":
                db.Hook.OnSaving = () =>
                {
                    db.Hook.OnSaving = null;
                    Rename(db);
                    db.Add(new Invoice { Id = 2 });
                };
                break;
            case "two rows, and a hook saves afterwards":
                db.SaveChangesFailed += (_, _) => Rename(db);
                db.AddRange(secondIsTaken);
                break;
            case "one row, and a hook adds another":
                db.SaveChangesFailed += (_, _) => db.Add(new Vehicle { Id = 2 });
                db.Add(new Invoice { Id = 2 });
                break;
            case "two rows, and a hook clears them":
                db.SaveChangesFailed += (_, _) => db.ChangeTracker.Clear();
                db.AddRange(secondIsTaken);
                break;
        }
    }

    /// <summary>Saves one row, and nothing else.</summary>
    private static void Rename(MappedDb db)
    {
        db.ChangeTracker.Clear();
        db.Attach(new Car { Id = 1 }).Entity.Name = "renamed";
        db.SaveChanges();
    }

    private sealed class SavingHook : SaveChangesInterceptor
    {
        /// <summary>Runs at the start of each asynchronous save.</summary>
        public Action? OnSaving { get; set; }

        public override ValueTask<InterceptionResult<int>> SavingChangesAsync(
            DbContextEventData eventData, InterceptionResult<int> result, CancellationToken cancellationToken = default)
        {
            OnSaving?.Invoke();
            return new(result);
        }
    }

    private class Vehicle
    {
        public int Id { get; set; }

        public string Name { get; set; } = "";
    }

    private sealed class Car : Vehicle
    {
        public int Seats { get; set; }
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

    private sealed class Address
    {
        public string City { get; set; } = "";
    }

    private sealed class MappedDb(DbContextOptions options) : DbContext(options)
    {
        public SavingHook Hook { get; } = new();

        protected override void OnConfiguring(DbContextOptionsBuilder optionsBuilder) =>
            optionsBuilder.AddInterceptors(Hook);

        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.AddFloodInbox().Entity<Vehicle>().UseTptMappingStrategy();
            modelBuilder.Entity<Car>().HasIndex(car => car.Seats).IsUnique();
            modelBuilder.Entity<Invoice>().OwnsMany(invoice => invoice.Lines).ToJson();
            modelBuilder.Entity<Invoice>().OwnsOne(invoice => invoice.Address);
            modelBuilder.Entity<Invoice>().HasIndex(invoice => invoice.Number).IsUnique();
        }
    }
}
