namespace FloodActors.Docs.Tests;

/// <summary>Checks the defaults that hand-written pages repeat from the generated settings page.</summary>
public sealed class DocumentedDefaultsTests
{
    private const double MiB = 1 << 20;
    private const double GiB = 1 << 30;

    private readonly FloodSettings _defaults = new();

    [Fact]
    public void Persistence_guide_states_the_default_retention() => AssertPageContains(
        "docs/guides/persistence.md",
        $"| `KeepFor` | {_defaults.StoreKeepFor.TotalDays} days |",
        $"| `KeepUnhandled` | {(_defaults.StoreKeepUnhandled.TotalDays < 36_500 ? "Some" : "None")} |",
        $"| `KeepBytes` | {_defaults.StoreKeepBytes / GiB} GiB |");

    [Fact]
    public void Guarantees_state_the_default_catch_up_window() => AssertPageContains(
        "docs/concepts/guarantees.md",
        $"last {_defaults.CatchUpWindow.TotalMinutes} minutes (`Flood:CatchUpWindow`)",
        $"up to {_defaults.MaxLag / MiB} MiB (`Flood:MaxLag`)");

    private static void AssertPageContains(string page, params string[] statements)
    {
        var text = File.ReadAllText(Repository.PathOf(page)).ReplaceLineEndings(" ");
        Assert.All(statements, statement => Assert.Contains(statement, text, StringComparison.Ordinal));
    }
}
