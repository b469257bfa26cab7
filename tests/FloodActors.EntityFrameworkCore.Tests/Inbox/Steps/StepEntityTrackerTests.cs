using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Data.Sqlite;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <summary>Rolls back changes to a graph with many kinds of mapping, and checks what stays tracked.</summary>
public sealed class StepEntityTrackerTests : IDisposable
{
    private static readonly Dictionary<string, Action<TeamsDb, Team, Team>> Changes = new()
    {
        ["property"] = (_, team, _) => team.Name += "!",
        ["shadow property"] = (db, team, _) => db.Entry(team).Property("Author").CurrentValue = "other",
        ["list"] = (_, team, _) => team.Scores.Add(7),
        ["complex property"] = (_, team, _) => team.Budget.Amount++,
        ["new JSON item"] = (_, team, _) => team.Branches.Add(new() { City = "new" }),
        ["removed JSON item"] = (_, team, _) => team.Branches.RemoveRange(0, Math.Min(1, team.Branches.Count)),
        ["changed JSON item"] = (_, team, _) => team.Branches.ForEach(branch => branch.City += "!"),
        ["owned property"] = (_, team, _) => team.Office.City += "!",
        ["owned entity"] = (_, team, _) => team.Office = new() { City = "replaced" },
        ["new child"] = (_, team, _) => team.Members.Add(new() { Name = "new" }),
        ["orphan"] = (_, team, _) => team.Members.RemoveRange(0, Math.Min(1, team.Members.Count)),
        ["moved child"] = (_, team, other) => team.Members.Take(1).ToList().ForEach(member => member.Team = other),
        ["new parent"] = (_, team, _) => team.Members.Take(1).ToList().ForEach(member => member.Team = new()),
        ["deleted child"] = (db, team, _) => db.RemoveRange(team.Members.Take(1).ToList()),
        ["deleted parent"] = (db, _, _) => db.Remove(Load(db, 2)),
        ["new link"] = (_, team, _) => team.Tags.Add(new()),
        ["shared link"] = (_, team, other) => team.Tags.AddRange([.. other.Tags.Except(team.Tags)]),
        ["removed link"] = (_, team, _) => team.Tags.Clear(),
        ["new graph"] = (db, _, _) => db.Add(new Team { Members = [new()] }),
    };

    private readonly SqliteConnection _connection = new("Data Source=:memory:");

    public StepEntityTrackerTests()
    {
        _connection.Open();
        using var db = Open();
        db.Database.EnsureCreated();
        Tag shared = new(), single = new();
        db.AddRange(Enumerable.Range(1, 3).Select(number => new Team
        {
            Name = $"{number}", Members = [new(), new()], Tags = [number == 3 ? single : shared],
            Branches = [new() { City = "a" }, new() { City = "b" }, new() { City = "c" }],
        }));
        db.SaveChanges();
        db.Add(new League { ChampionId = 1 });
        db.SaveChanges();
    }

    public void Dispose() => _connection.Dispose();

    /// <summary>The handler loads a league, an earlier step all teams, and the failed step changes some.</summary>
    [Fact]
    public void Graph_that_is_loaded_after_a_failed_step_is_the_stored_one_and_the_status_row_stays_tracked()
    {
        var kept = 0;
        for (var seed = 0; seed < 100; seed++)
        {
            var steps = new ConditionalWeakTable<object, StepEntityTracker>();
            using var db = Open();
            var league = db.Set<League>().Single();
            string stored;
            using (new StepEntityTracker(db.ChangeTracker, steps)) stored = LoadAndDescribe(db);
            using (var step = new StepEntityTracker(db.ChangeTracker, steps))
            {
                using (db.Database.BeginTransaction()) ChangeAtRandom(db, new Random(seed));
                var isKept = step.TryDetach(out var cause);
                Assert.True(isKept || cause is not null, $"Seed {seed} has detached the league without a reason.");
                Assert.Equal(isKept ? [league] : [], db.ChangeTracker.Entries().Select(entry => entry.Entity));
                if (isKept) kept++;
            }
            Assert.Equal($"Seed {seed}: {stored}", $"Seed {seed}: {LoadAndDescribe(db)}");
        }
        Assert.InRange(kept, 90, 100);
    }

    [Fact]
    public void Any_change_to_the_graph_of_a_handler_entity_is_reported()
    {
        foreach (var (name, change) in Changes)
        {
            using var db = Open();
            Team[] teams = [Load(db, 1), Load(db, 2)];
            using var step = new StepEntityTracker(db.ChangeTracker, []);
            using (db.Database.BeginTransaction())
            {
                change(db, teams[0], teams[1]);
                db.SaveChanges();
            }
            Assert.False(step.TryDetach(out _), name);
            Assert.Empty(db.ChangeTracker.Entries());
        }
    }

    [Fact]
    public void Value_object_that_a_failed_step_has_assigned_is_left_unchanged()
    {
        var shared = new Money { Amount = 7 };
        using var db = Open();
        using var step = new StepEntityTracker(db.ChangeTracker, []);
        Load(db, 1).Budget = shared;
        Assert.True(step.TryDetach(out _));
        Assert.Equal(7, shared.Amount);
    }

    [Fact]
    public void Entity_that_the_change_tracker_has_dropped_is_not_kept_alive()
    {
        using var db = Open();
        using var step = new StepEntityTracker(db.ChangeTracker, []);
        var added = AddAndClear(db);
        GC.Collect();
        Assert.False(added.IsAlive);

        [MethodImpl(MethodImplOptions.NoInlining)]
        static WeakReference AddAndClear(TeamsDb db)
        {
            var reference = new WeakReference(db.Add(new Tag()).Entity);
            db.ChangeTracker.Clear();
            return reference;
        }
    }

    private static Team Load(TeamsDb db, int id) =>
        db.Set<Team>().Include(team => team.Members).Include(team => team.Tags).Single(team => team.Id == id);

    /// <summary>EF Core refuses to save some sequences, which is a failure that a step can have too.</summary>
    private static void ChangeAtRandom(TeamsDb db, Random random) => Record.Exception(() =>
    {
        for (var count = random.Next(1, 4); count > 0; count--)
        {
            var change = Changes.ElementAt(random.Next(Changes.Count)).Value;
            change(db, Load(db, random.Next(1, 4)), Load(db, random.Next(1, 4)));
            if (random.Next(2) == 0) db.SaveChanges();
        }
    });

    private static string LoadAndDescribe(TeamsDb db) => JsonSerializer.Serialize(
        Enumerable.Range(1, 3).Select(id => Load(db, id)).ToList().Select(team => new
        {
            team.Name, team.Scores, team.Budget, team.Office, team.Branches,
            Members = team.Members.Select(member => member.Id), Tags = team.Tags.Select(tag => tag.Id),
        }));

    private TeamsDb Open() => new(new DbContextOptionsBuilder().UseSqlite(_connection).Options);

    private sealed class Team
    {
        public int Id { get; set; }

        public string Name { get; set; } = "";

        public List<int> Scores { get; set; } = [];

        public Money Budget { get; set; } = new();

        public List<Office> Branches { get; set; } = [];

        public Office Office { get; set; } = new();

        public List<Member> Members { get; set; } = [];

        public List<Tag> Tags { get; set; } = [];
    }

    private sealed class Member
    {
        public int Id { get; set; }

        public string Name { get; set; } = "";

        public int TeamId { get; set; }

        public Team? Team { get; set; }
    }

    private sealed class Tag
    {
        public int Id { get; set; }

        public List<Team> Teams { get; set; } = [];
    }

    /// <summary>Has a foreign key, but no navigation.</summary>
    private sealed class League
    {
        public int Id { get; set; }

        public int ChampionId { get; set; }
    }

    private sealed class Money
    {
        public int Amount { get; set; }
    }

    private sealed class Office
    {
        public string City { get; set; } = "";
    }

    private sealed class TeamsDb(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            var team = modelBuilder.Entity<Team>();
            team.Property<string>("Author");
            team.OwnsOne(one => one.Office);
            team.ComplexProperty(one => one.Budget);
            team.OwnsMany(one => one.Branches).ToJson();
            modelBuilder.Entity<League>().HasOne<Team>().WithMany().HasForeignKey(league => league.ChampionId);
        }
    }
}
