namespace FloodActors.Deployments;

/// <summary>A graceful rollout of a flood whose limits are so small that it has already crossed them.</summary>
internal sealed record AgedScenario
{
    /// <summary>The name that draws a scenario when a seed follows it, as in <c>aged:7</c>.</summary>
    public const string DrawnName = "aged";

    /// <summary>The smallest value that <c>Store:KeepFor</c> accepts.</summary>
    public static readonly TimeSpan ShortRetention = TimeSpan.FromMinutes(1);

    /// <summary>The scenarios that the integration tier runs, longest first.</summary>
    public static readonly Dictionary<string, AgedScenario> Named = new()
    {
        ["kept"] = new() { KeepsDisks = true, KeepFor = ShortRetention, Backlog = 1_200 },
        ["expiry"] = new() { Ids = IdMode.Sequence, KeepFor = ShortRetention, Backlog = 1_200 },
        ["reminders"] = new() { Groups = 12 },
        ["backlog"] = new() { Backlog = 2_400, OtherMessages = 0 },
        ["absence"] = new() { KeepsDisks = true, HasAbsence = true, Backlog = 400 },
    };

    public IdMode Ids { get; init; }

    /// <summary>Whether each node restarts with its disk. Otherwise a node with an empty disk replaces it.</summary>
    public bool KeepsDisks { get; init; }

    /// <summary>Whether a node misses the backlog and the other messages, and then returns with its disk.</summary>
    public bool HasAbsence { get; init; }

    public int SeenMaxCount { get; init; } = 2_000;

    public int Capacity { get; init; } = 100;

    public TimeSpan KeepFor { get; init; } = TimeSpan.FromDays(7);

    /// <summary>Whether <c>Seen:MaxAge</c>, <c>CatchUpWindow</c> and <c>PeerGrace</c> last only seconds.</summary>
    public bool HasShortWindows { get; init; }

    public int Groups { get; init; } = 2;

    /// <summary>The number of ordered jobs that the first group works through slowly until the rollout ends.</summary>
    public int Backlog { get; init; }

    /// <summary>The number of messages that follow the jobs, on a topic without a group.</summary>
    public int OtherMessages { get; init; } = 3_000;

    public static bool IsSelectedBy(string name) => Named.ContainsKey(name) || name.Split(':') is [DrawnName, _];

    /// <summary>Draws a scenario. Add new draws at the end, so that each seed keeps its earlier ones.</summary>
    public static AgedScenario Draw(Random random)
    {
        var window = random.Pick(2_000, 4_000);
        return new AgedScenario
        {
            SeenMaxCount = window,
            Ids = random.Pick(IdMode.Content, IdMode.Content, IdMode.Sequence),
            KeepsDisks = random.Pick(false, false, true),
            HasAbsence = random.Pick(false, false, true),
            Capacity = random.Pick(10, 100, 500),
            KeepFor = random.Pick(ShortRetention, TimeSpan.FromDays(7)),
            HasShortWindows = random.Pick(false, true),
            Groups = random.Pick(2, 12, 30),
            Backlog = random.Pick(400, window, 2 * window),
            OtherMessages = random.Pick(2, 3) * window,
        };
    }

    /// <summary>Returns the keys of the configuration section that the scenario determines.</summary>
    public Dictionary<string, string> Settings()
    {
        var settings = new Dictionary<string, string>
        {
            ["MessageId"] = Ids == IdMode.Sequence ? "sequence" : "content",
            ["Seen:MaxCount"] = $"{SeenMaxCount}",
            ["Capacity"] = $"{Capacity}",
            ["Store:KeepFor"] = $"{KeepFor.TotalSeconds}s",
            ["StayReady"] = "true",
        };
        if (HasShortWindows)
        {
            settings["Seen:MaxAge"] = "10s";
            settings["CatchUpWindow"] = "5s";
            settings["PeerGrace"] = "1s";
        }
        return settings;
    }
}
