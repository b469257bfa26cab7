using System.CommandLine;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using FloodActors.Host.Commands;
using FloodActors.Host.Output;

namespace FloodActors.Host.Tests.Interface;

/// <summary>
/// Describes the user-facing interface that the compiler does not check, one line per item. The lines come from the
/// program itself and from its default configuration files.
/// </summary>
internal static partial class UserFacingSurfaceLister
{
    /// <summary>
    /// The default configuration files, each with the prefix of the settings that FloodActors defines in it.
    /// </summary>
    private static readonly (string File, string Section)[] s_defaults =
    [
        ("FloodActors/reference.conf", "flood."), ("FloodActors.Cluster/reference.conf", "flood.cluster."),
        ("FloodActors.Discovery/reference.conf", "flood.discovery."),
        ("FloodActors.Streams/reference.conf", "flood-streams."), ("FloodActors.Host/host.conf", "flood-http."),
    ];

    /// <summary>
    /// Lists each setting with its default and, if the settings table or a comment states it, its allowed range.
    /// </summary>
    public static IEnumerable<string> Settings() => s_defaults.SelectMany(defaults =>
        SettingsOf(File.ReadLines(Path.Combine(Repository.Root, "src", defaults.File)))
            .Where(setting => setting.Key.StartsWith(defaults.Section, StringComparison.Ordinal))
            .Select(setting =>
            {
                var allowed = SettingsTable.Rows.FirstOrDefault(row => $"flood.{row.Key}" == setting.Key)?.Allowed
                    ?? Range().Match(setting.Comment).Value;
                return $"setting {setting.Key} = {setting.Default}" + (allowed.Length > 0 ? $" ({allowed})" : "");
            }));

    public static IEnumerable<string> CommandLineOf(Command root)
    {
        foreach (var option in root.Options.SelectMany(Usage)) yield return $"option flood {option}";
        foreach (var verb in root.Subcommands.Where(verb => !verb.Hidden))
        {
            yield return $"verb {string.Join(' ', verb.Arguments.Select(a => a.Name).Prepend(verb.Name))}";
            foreach (var option in verb.Options.SelectMany(Usage)) yield return $"option {verb.Name} {option}";
        }
    }

    /// <summary>Lists the slash commands of a running node.</summary>
    public static IEnumerable<string> Commands() => SlashCommands.Help.Select(line => $"command {line.Split("  ")[0]}");

    public static IEnumerable<string> ExitCodes() => typeof(ExitCodes).GetFields()
        .Select(code => string.Create(CultureInfo.InvariantCulture, $"exit-code {code.GetValue(null)} {code.Name}"));

    /// <summary>Lists the fields of a JSON object with their value kinds.</summary>
    public static IEnumerable<string> Fields(string name, JsonElement value, string path = "")
    {
        if (path.Length > 0 && value.ValueKind != JsonValueKind.Null)
            yield return $"field {name} {path}: {KindOf(value)}";
        // The contents of a payload are not part of the interface.
        if (path.EndsWith("payload", StringComparison.Ordinal)) yield break;
        var inside = value.ValueKind switch
        {
            JsonValueKind.Array => value.EnumerateArray().Select(item => (Path: $"{path}[]", Value: item)),
            JsonValueKind.Object => value.EnumerateObject().Where(field => field.Name != "event")
                .Select(field => (Path: path.Length == 0 ? field.Name : $"{path}.{field.Name}", field.Value)),
            _ => [],
        };
        foreach (var field in inside.SelectMany(item => Fields(name, item.Value, item.Path))) yield return field;
    }

    /// <summary>Lists the name, type and labels of each metric in Prometheus text.</summary>
    public static IEnumerable<string> Metrics(string text)
    {
        var lines = text.Split('\n');
        foreach (var line in lines.Where(line => line.StartsWith("# TYPE ", StringComparison.Ordinal)))
        {
            var (name, type) = (line.Split(' ')[2], line.Split(' ')[3]);
            var labels = lines.Where(series => Regex.IsMatch(series, $@"^{name}(_count)?\{{"))
                .SelectMany(series => Label().Matches(series)).Select(label => label.Groups[1].Value).Distinct();
            yield return $"metric {name}: {type}";
            foreach (var label in labels) yield return $"metric {name} {label}=";
        }
    }

    /// <summary>Returns the JSON events that the action writes.</summary>
    public static IEnumerable<JsonElement> Written(Action<JsonOutput> write)
    {
        using var stream = new MemoryStream();
        using (var sink = new BufferedLineWriter(stream)) write(new JsonOutput(sink));
        return System.Text.Encoding.UTF8.GetString(stream.ToArray())
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonDocument.Parse(line).RootElement).ToList();
    }

    private static IEnumerable<(string Key, string Default, string Comment)> SettingsOf(IEnumerable<string> lines)
    {
        var path = new List<string>();
        var comment = "";
        foreach (var line in lines.Select(line => line.Trim()))
        {
            if (line.StartsWith('#'))
            {
                comment += line[1..];
                continue;
            }
            if (line == "}") path.RemoveAt(path.Count - 1);
            else if (line.EndsWith('{')) path.Add(line[..^1].Trim());
            else if (line.Split(" = ", 2) is [var key, var value])
                yield return (string.Join('.', path.Append(key)), value, comment);
            comment = "";
        }
    }

    private static IEnumerable<string> Usage(Option option) => option.Aliases.Prepend(option.Name)
        .Select(name => option.HelpName is { Length: > 0 } value ? $"{name} {value}" : name);

    private static string KindOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.True or JsonValueKind.False => "boolean",
        var kind => kind.ToString().ToLowerInvariant(),
    };

    /// <summary>
    /// Matches a range in a setting's comment. A separate test checks those ranges against the program.
    /// </summary>
    [GeneratedRegex(@"\b\d+( [KMGT]iB|m?s)? to \d+( [KMGT]iB|[smhd])?")]
    private static partial Regex Range();

    [GeneratedRegex("[{,]([a-z_]+)=\"")]
    private static partial Regex Label();
}
