using System.Diagnostics;
using System.Text.Json;

namespace FloodActors.Tests;

/// <summary>Runs promtool's unit tests against deploy/prometheus/alerts.yml.</summary>
public static class AlertRules
{
    public static string FilePath { get; } = Repository.PathOf("deploy/prometheus/alerts.yml");

    /// <summary>Asserts that a test passes. Its properties are those of a test group in promtool's format.</summary>
    public static async Task AssertPassAsync(string folder, object test, string evaluationInterval)
    {
        var file = Path.Combine(folder, "test.json");
        await File.WriteAllTextAsync(file, JsonSerializer.Serialize(new
        {
            rule_files = new[] { FilePath }, evaluation_interval = evaluationInterval, tests = new[] { test },
        }));

        var run = await Process.RunAndCaptureTextAsync("promtool", ["test", "rules", file]);
        Assert.True(run.ExitStatus.ExitCode == 0, run.StandardOutput + run.StandardError);
    }
}
