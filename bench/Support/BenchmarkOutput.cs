using System.Text.Json;
using System.Text.Json.Serialization;

namespace FloodActors.Benchmarks.Support;

/// <summary>
/// Writes a result to stdout as a table or, with --json, as one JSON object. With --output, also writes the JSON to a
/// file. Progress goes to stderr.
/// </summary>
public static class BenchmarkOutput
{
    public static JsonSerializerOptions Json { get; } = new(JsonSerializerDefaults.Web)
    {
        WriteIndented = true,
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    };

    public static void Write<T>(T results, string table, bool json, FileInfo? output)
    {
        var text = JsonSerializer.Serialize(results, Json);
        Console.Out.WriteLine(json ? text : table);
        if (output is null) return;
        output.Directory?.Create();
        File.WriteAllText(output.FullName, text + Environment.NewLine);
        Progress($"written: {output.FullName}");
    }

    public static void Progress(string line) => Console.Error.WriteLine(line);
}
