namespace FloodActors.Host.Tests;

/// <summary>Checks that the program starts when only a newer .NET runtime is installed.</summary>
public sealed class RuntimeTests
{
    [Fact]
    public async Task Program_rolls_forward_to_a_newer_major_runtime()
    {
        using var folder = new TempFolder();
        // Simulate a newer runtime by making the runtime configuration target .NET 10.
        var built = Path.Combine(AppContext.BaseDirectory, "FloodActors.Host.runtimeconfig.json");
        var earlier = folder.PathOf("runtimeconfig.json");
        var config = await File.ReadAllTextAsync(built);
        Assert.Contains("\"11.0.0\"", config, StringComparison.Ordinal);
        await File.WriteAllTextAsync(
            earlier, config.Replace("\"11.0.0\"", "\"10.0.0\"", StringComparison.Ordinal));
        var start = CliProcessRunner.Command(["--version"]);
        string[] first = ["exec", "--runtimeconfig", earlier];
        for (var i = 0; i < first.Length; i++) start.ArgumentList.Insert(i, first[i]);
        var (exitCode, _, error) = await CliProcessRunner.RunOf(start, "");
        Assert.Equal((0, ""), (exitCode, error));
    }
}
