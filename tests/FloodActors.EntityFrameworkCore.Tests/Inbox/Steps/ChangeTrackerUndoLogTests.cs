using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Storage;

namespace FloodActors.EntityFrameworkCore.Tests.Inbox.Steps;

/// <summary>Undoes changes to a graph with most kinds of mapping, and compares it with its earlier state.</summary>
public sealed class ChangeTrackerUndoLogTests : IDisposable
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
        ["deleted parent"] = (db, team, _) => db.Remove(team),
        ["new link"] = (_, team, _) => team.Tags.Add(new()),
        ["removed link"] = (_, team, _) => team.Tags.Clear(),
        ["optional complex property"] = (db, _, _) => db.Set<League>().Single().Prize = null,
        ["new graph"] = (db, _, _) => db.Add(new Team { Members = [new()] }),
    };

    private static readonly string[] Unsupported =
        ["deleted parent", "new JSON item", "removed JSON item", "changed JSON item", "optional complex property"];

    private readonly SqliteConnection _connection = new("Data Source=:memory:");

    public ChangeTrackerUndoLogTests()
    {
        _connection.Open();
        using var db = Open();
        db.Database.EnsureCreated();
        Tag[] tags = [new(), new()];
        db.AddRange(Enumerable.Range(1, 3).Select(number => new Team
        {
            Name = $"{number}", Members = [new(), new()], Tags = [.. tags],
            Branches = [new() { City = "a" }, new() { City = "b" }, new() { City = "c" }],
        }));
        db.Add(new League { Prize = new() });
        db.SaveChanges();
    }

    public static TheoryData<string> ChangeNames => [.. Changes.Keys];

    public void Dispose() => _connection.Dispose();

    [Theory, MemberData(nameof(ChangeNames))]
    public void Single_change_is_undone_or_reported_whether_or_not_it_was_saved(string change)
    {
        foreach (var saves in new[] { false, true })
            foreach (var index in new[] { 0, 1 })
                Assert.Equal(Unsupported.Contains(change), Undo((db, teams) =>
                {
                    Changes[change](db, teams[index], teams[2]);
                    if (saves) db.SaveChanges();
                }) is not null);
    }

    [Fact]
    public void Sequence_of_supported_changes_is_undone()
    {
        var supported = Changes.ExceptBy(Unsupported, change => change.Key).ToList();
        for (var seed = 0; seed < 100; seed++)
        {
            var (random, log) = (new Random(seed), new List<string> { $"seed {seed}" });
            // EF Core refuses to save some sequences, which is a failure that a step can have too.
            var failure = Undo((db, teams) => Record.Exception(() =>
            {
                for (var count = 0; count < 4; count++)
                {
                    var (name, change) = supported[random.Next(supported.Count)];
                    var (index, saves) = (random.Next(3), random.Next(2) == 0);
                    log.Add($"{name} {index}{(saves ? " saved" : "")}");
                    change(db, teams[index], teams[random.Next(3)]);
                    if (saves) db.SaveChanges();
                }
            }), log);
            Assert.True(failure is null, $"{string.Join(", ", log)}: {failure}");
        }
    }

    [Fact]
    public void Graph_that_was_added_stays_whole_for_another_attempt()
    {
        var team = new Team { Members = [new(), new()], Tags = [new()] };
        Assert.Null(Undo((db, _) => db.Add(team)));
        Assert.Equal((2, 1), (team.Members.Count, team.Tags.Count));
    }

    [Fact]
    public void Clearing_a_tracker_that_was_empty_is_no_failure()
    {
        using var db = Open();
        using var log = new ChangeTrackerUndoLog(db.ChangeTracker);
        foreach (var name in Unsupported) Changes[name](db, Load(db)[0], new());
        Assert.True(log.TryUndo(out _));
        Assert.Empty(db.ChangeTracker.Entries());
    }

    [Fact]
    public void Entity_that_the_tracker_has_dropped_is_not_kept_alive()
    {
        using var db = Open();
        Load(db);
        using var log = new ChangeTrackerUndoLog(db.ChangeTracker);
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

    /// <summary>Describes what a program sees of the teams, and what the context knows of them.</summary>
    private static string Describe(TeamsDb db, List<Team> teams) => string.Join('\n', teams.Select(
        team => JsonSerializer.Serialize(new
        {
            team.Name, team.Scores, team.Budget, team.Branches, team.Office,
            Author = db.Entry(team).Property("Author").CurrentValue,
            Members = team.Members.Select(member => $"{member.Id} {member.TeamId} {member.Team?.Id}").Order(),
            Tags = team.Tags.Select(tag => $"{tag.Id} {string.Join(',', tag.Teams.Select(one => one.Id).Order())}")
                .Order(),
        }))
        .Concat(db.ChangeTracker.Entries().Select(entry => entry.DebugView.ShortView).Order()));

    private static List<Team> Load(TeamsDb db) =>
        [.. db.Set<Team>().Include(team => team.Members).Include(team => team.Tags).OrderBy(team => team.Id)];

    private TeamsDb Open() => new(new DbContextOptionsBuilder().UseSqlite(_connection).Options);

    /// <summary>Returns why the changes could not be undone, or asserts that they were.</summary>
    private Exception? Undo(Action<TeamsDb, List<Team>> change, List<string>? log = null)
    {
        using var db = Open();
        var teams = Load(db);
        var before = Describe(db, teams);
        using (var changes = new ChangeTrackerUndoLog(db.ChangeTracker))
        {
            using (db.Database.BeginTransaction()) change(db, teams);
            if (!changes.TryUndo(out var failure))
            {
                Assert.Empty(db.ChangeTracker.Entries());
                return failure;
            }
        }
        var after = Describe(db, teams);
        Assert.True(before == after, $"{string.Join(", ", log ?? [])}\n{before}\n\n{after}");

        // Later changes must be saved, and nothing else.
        using var transaction = db.Database.BeginTransaction();
        foreach (var name in new[] { "list", "owned property", "complex property", "orphan", "removed link" })
            teams.ForEach(team => Changes[name](db, team, team));
        db.SaveChanges();
        using var reader = Open();
        reader.Database.UseTransaction(transaction.GetDbTransaction());
        reader.Set<Tag>().Load();
        Assert.Equal(Describe(reader, Load(reader)), Describe(db, teams));
        return null;
    }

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

    private sealed class League
    {
        public int Id { get; set; }

        public Money? Prize { get; set; }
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
            modelBuilder.Entity<League>().ComplexProperty(league => league.Prize);
        }
    }
}
