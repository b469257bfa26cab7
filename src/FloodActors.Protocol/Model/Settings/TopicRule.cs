using System.Globalization;

namespace FloodActors;

/// <summary>One rule of <c>flood.topics</c>. Options that the rule does not set are null.</summary>
/// <param name="Line">The rule's original text.</param>
/// <param name="Pattern">
/// Topic names separated by commas, in which <c>*</c> matches any characters and a final <c>.&gt;</c> matches one or
/// more further words.
/// </param>
internal sealed record TopicRule(string Line, string Pattern)
{
    private readonly TopicGlob[] _names = [.. NamesIn(Pattern).Select(name => new TopicGlob(name))];

    public int? Keys { get; private init; }

    public bool? MayRepeat { get; private init; }

    public bool? IsStored { get; private init; }

    /// <summary>The store's retention time for matching topics, in ticks.</summary>
    public long? KeepFor { get; private init; }

    /// <summary>The store's retention limit for matching topics, in bytes.</summary>
    public long? KeepBytes { get; private init; }

    /// <summary>The store's retention limit for matching topics, in messages.</summary>
    public long? KeepCount { get; private init; }

    /// <summary>The capacity, in messages, of a separate in-memory buffer for the matching topics.</summary>
    public int? Capacity { get; private init; }

    /// <summary>The capacity, in bytes, of a separate in-memory buffer for the matching topics.</summary>
    public long? CapacityBytes { get; private init; }

    /// <summary>True if the rule applies to the topic. Reserved topics never match.</summary>
    public bool Matches(string topic) =>
        !topic.StartsWith(ReservedTopics.Prefix, StringComparison.Ordinal)
            && Array.Exists(_names, name => name.Matches(topic));

    /// <summary>True if this rule covers a pattern of the other rule, and has a lower retention limit.</summary>
    public bool KeepsLessThan(TopicRule other) => NamesIn(other.Pattern).Any(Matches)
        && (KeepFor < other.KeepFor || KeepBytes < other.KeepBytes || KeepCount < other.KeepCount
            || (IsStored == false && other.IsStored == true));

    /// <summary>Creates a rule that sets only the option <c>store</c>.</summary>
    public static TopicRule ForStore(string pattern, bool isStored) =>
        new($"{pattern}: store = {(isStored ? "on" : "off")}", pattern) { IsStored = isStored };

    /// <exception cref="FloodConfigurationException">The rule is invalid.</exception>
    public static TopicRule Read(string line)
    {
        var colon = EndOfPattern(line);
        var pattern = colon < 0 ? "" : line[..colon].Trim();
        if (pattern.Length == 0)
            throw InvalidRule(line, "a rule must start with the name of a topic, or a pattern, and a colon");
        var rule = new TopicRule(line, pattern);
        foreach (var part in line[(colon + 1)..].Split(','))
        {
            var (option, value) = part.Split('=', 2, StringSplitOptions.TrimEntries) is [var before, var after]
                ? (before, after) : (part.Trim(), "on");
            rule = Normalize(option) switch
            {
                "keys" => rule with
                {
                    Keys = Parse(value, LenientHoconValues.Whole) is >= 0 and var keys
                        ? keys : throw Invalid("a whole number", "5000"),
                },
                "mayrepeat" => rule with { MayRepeat = Switch() },
                "store" => rule with { IsStored = Switch() },
                "keepfor" => rule with { KeepFor = Duration() },
                "keepbytes" => rule with { KeepBytes = Size("100 MiB") },
                "keepcount" => rule with { KeepCount = Count(long.MaxValue, "5000") },
                "capacity" => rule with { Capacity = (int)Count(int.MaxValue, "1000") },
                "capacitybytes" => rule with { CapacityBytes = Size("10 MiB") },
                _ => throw InvalidRule(
                    line,
                    $"unknown option '{option}'; use 'keys = NUMBER', 'may-repeat', 'capacity = NUMBER', "
                    + "'capacity-bytes = SIZE', 'store = off', 'keep-for = TIME', 'keep-bytes = SIZE' or "
                    + "'keep-count = NUMBER'"),
            };

            bool Switch() => Parse(value, LenientHoconValues.Switch) ?? throw Invalid("on or off", "off");

            // "86400" would be read as milliseconds and "24:00:00" as days, and neither is likely to be meant.
            long Duration() => !LenientHoconValues.IsBare(value) && LenientHoconValues.DaysForHours(value) is null
                && Parse(value, LenientHoconValues.Duration) is { TotalMinutes: >= 1 } time
                ? time.Ticks : throw Invalid("a duration of at least 1m", "12h");

            long Size(string example) => Parse(value, LenientHoconValues.Bytes) is { } size and >= 1 << 10
                ? size : throw Invalid("a size of at least 1 KiB", example);

            long Count(long max, string example) =>
                long.TryParse(LenientHoconValues.Plain(value), CultureInfo.InvariantCulture, out var count)
                && count >= 1 && count <= max ? count : throw Invalid("a whole number of at least 1", example);

            FloodConfigurationException Invalid(string expected, string example) =>
                InvalidRule(line, $"'{option}' must be {expected}, as in '{option} = {example}'");
        }
        return rule;
    }

    /// <summary>
    /// Returns the index of the colon between a rule's pattern and its options, or -1. Topic names may contain colons,
    /// and options only before a digit, as in <c>12:00:00</c>.
    /// </summary>
    public static int EndOfPattern(string line)
    {
        var colon = line.LastIndexOf(':');
        while (colon > 0 && line.AsSpan(colon + 1) is [>= '0' and <= '9', ..]) colon = line.LastIndexOf(':', colon - 1);
        return colon;
    }

    /// <summary>Removes the differences between the spellings of an option: case, hyphens and underscores.</summary>
    public static string Normalize(string option) =>
        string.Concat(option.Where(letter => letter is not ('-' or '_'))).ToLowerInvariant();

    /// <summary>
    /// Splits a pattern into its comma-separated names. The unsplit pattern is returned too, because a topic's name may
    /// contain a comma.
    /// </summary>
    private static IEnumerable<string> NamesIn(string pattern) =>
        pattern.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Union([pattern]);

    /// <summary>Returns null if the text is invalid or out of range.</summary>
    private static T? Parse<T>(string text, Func<string, T> parse)
        where T : struct
    {
        try
        {
            return parse(text);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            return null;
        }
    }

    internal static FloodConfigurationException InvalidRule(string line, string reason) =>
        new($"flood.topics has the line '{UntrustedTextSanitizer.Escape(line)}', which cannot be read: {reason}.");
}
