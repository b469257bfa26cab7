using Akka.Configuration;
using FloodActors.Host.Input;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Configuration;

/// <summary>
/// Reads a node's HOCON file and rejects mistakes that Akka's parser would silently ignore.
/// <para>
/// The text passes through <see cref="SmartQuoteNormalizer"/>, <see cref="HoconValueQuoter"/> and
/// <see cref="HoconSubstitutionResolver"/> before Akka parses it. <see cref="AkkaSectionNormalizer"/> then normalizes
/// Akka's own settings.
/// </para>
/// </summary>
internal static class ConfigFileReader
{
    private static readonly string[] Sections = ["flood", "flood-streams", "flood-http", "akka"];

    /// <exception cref="HostException">The file is not valid HOCON, or has unknown sections.</exception>
    public static Config Read(string path) =>
        Parse(TextOf(path), path,
            KubernetesServiceVariableFilter.Without(Environment.GetEnvironmentVariable));

    /// <exception cref="HostException">The text is not valid HOCON, or has unknown sections.</exception>
    public static Config Parse(string text, string path, Func<string, string?> environment)
    {
        text = WithFileContext(path, () => HoconValueQuoter.AddQuotes(SmartQuoteNormalizer.Normalize(text)));
        if (FindUnmatchedBracket(text) is { } line)
            throw HostException.Usage($"--config {path} is not HOCON: unmatched bracket in line {line}.");
        var config = ParseResolved(
            WithFileContext(path, () => HoconSubstitutionResolver.Resolve(text, environment)), path);
        if (config.Root is not { } root || config.IsEmpty)
        {
            // Warn about an empty file, which is often left by a failed export. Do not warn for /dev/null, which users
            // pass to get the defaults.
            if (path is not ("/dev/null" or "NUL"))
                StandardError.WriteLine($"flood: --config {path} has no settings; using the defaults.");
            return Config.Empty;
        }
        if (!root.IsObject()) throw HostException.Usage($"--config {path} is not HOCON: it holds no settings.");
        var items = root.GetObject().Items;
        foreach (var section in Sections)
            if (items.TryGetValue(section, out var value) && !value.IsObject())
                throw HostException.Usage($"--config {path}: {section} must be a section, {section} {{ ... }}.");
        foreach (var key in items.Keys)
            if (!Sections.Contains(key))
                throw HostException.Usage(
                    $"--config {path}: unknown section '{key}'. The valid sections are flood, flood-streams, "
                        + $"flood-http and akka.");
        IReadOnlyList<string> warnings = [];
        config = WithFileContext(path, () => AkkaSectionNormalizer.Normalize(config, out warnings));
        foreach (var key in warnings) StandardError.WriteLine($"flood: --config {path}: {key}");
        return config;
    }

    private static string TextOf(string path)
    {
        try
        {
            using var reader = TextInput.Open(File.OpenRead(path));
            var text = reader.ReadToEnd().Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
            foreach (var (index, line) in text.Split('\n').Index())
                if (TextInput.ProblemWith(line, reader) is { } problem)
                    throw HostException.Usage($"--config {path} {problem} (line {index + 1}).");
            return text;
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw HostException.Usage($"--config {path} cannot be read: {ExceptionFormatter.OfFile(path, e)}", e);
        }
    }

    /// <summary>Runs a parsing step and adds the file name to its format errors.</summary>
    private static T WithFileContext<T>(string path, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (FormatException e)
        {
            throw HostException.Usage($"--config {path}, {e.Message}", e);
        }
    }

    private static Config ParseResolved(string text, string path)
    {
        Config config;
        try
        {
            config = ConfigurationFactory.ParseString(text);
        }
        // Akka's HOCON parser has no specific exception type for invalid input.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The message's later lines quote the file.
            var reason = text.Contains("password", StringComparison.OrdinalIgnoreCase)
                ? $"{e.Message.Split('\n')[0].TrimEnd(':', ' ')}. Quote values with special characters." : e.Message;
            throw HostException.Usage($"--config {path} is not HOCON: {reason}", e);
        }
        // Reject unresolved ${...} references. Akka resolves them to the root object, so the configuration would
        // contain itself and printing it would never end.
        var unresolved = config.Substitutions
            .FirstOrDefault(s => s.ResolvedValue is null || ReferenceEquals(s.ResolvedValue, config.Root));
        if (unresolved is not null)
            throw HostException.Usage($"--config {path}: ${{{unresolved.Path}}} cannot be resolved.");
        return config;
    }

    /// <summary>
    /// Returns the line of an unmatched bracket, or null. Akka's parser ignores these, so it would accept a truncated
    /// file.
    /// </summary>
    private static int? FindUnmatchedBracket(string text)
    {
        var open = new Stack<(char Close, int At)>();
        for (var i = 0; i < text.Length; i++)
        {
            var c = text[i];
            if (HoconScanner.IsComment(text, i)) i = text.IndexOf('\n', i) is var end and >= 0 ? end : text.Length;
            else if (c == '"') i = HoconScanner.EndOfQuoted(text, i) - 1;
            else if (c is '{' or '[') open.Push((c == '{' ? '}' : ']', i));
            else if (c is '}' or ']' && (open.Count == 0 || open.Pop().Close != c)) return HoconScanner.LineOf(text, i);
        }
        return open.Count > 0 ? HoconScanner.LineOf(text, open.Peek().At) : null;
    }
}
