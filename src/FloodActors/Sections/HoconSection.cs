using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace FloodActors.Sections;

/// <summary>The schema of a configuration section: the keys that it may contain.</summary>
/// <param name="Product">The name of the package, for error messages.</param>
/// <param name="Known">Every key, with its default.</param>
/// <param name="Fallback">The call that returns the defaults, for error messages.</param>
/// <param name="Open">Keys whose contents are not checked here.</param>
internal sealed record HoconReference(string Product, HoconValue Known, string Fallback, params string[] Open);

/// <summary>
/// A section of HOCON. If a key is unknown or missing, or a value is invalid, the exception names the key and what is
/// allowed.
/// </summary>
internal sealed class HoconSection
{
    private readonly string _path;
    private readonly Config _config;
    private readonly Config? _own;
    private readonly string _ownPath;

    private HoconSection(string path, Config config, string ownPath, Config? own) =>
        (_path, _config, _ownPath, _own) = (path, own?.WithFallback(config) ?? config, ownPath, own);

    /// <summary>Finds a configuration section, and throws if it has keys that its schema does not list.</summary>
    /// <param name="root">The whole configuration.</param>
    /// <param name="reference">The allowed keys.</param>
    /// <param name="path">Where the section is.</param>
    /// <param name="own">The path of a section whose keys take precedence, if it exists; null for none.</param>
    public static HoconSection Of(Config root, HoconReference reference, string path, string? own = null)
    {
        if (!root.HasPath(path))
        {
            throw new FloodConfigurationException(
                $"The section '{path}' is missing: add {reference.Fallback} as a fallback.");
        }
        var config = Checked(root, reference, path);
        return own is not null && root.HasPath(own)
            ? new HoconSection(path, config, own, Checked(root, reference, own))
            : new HoconSection(path, config, path, null);
    }

    public bool Has(string key) => _config.HasPath(key);

    public string Text(string key) => Read(key, "a string", value => LenientHoconValues.Plain(value.GetString()));

    /// <summary>Reads a list. A single string is split at commas, semicolons and white space.</summary>
    public IReadOnlyList<string> Texts(
        string key, string expected = "a list of strings", Func<string, string[]>? split = null) =>
        Read(key, expected, value =>
            value.IsString() ? (split ?? LenientHoconValues.SplitList)(value.GetString()) : List(value));

    /// <summary>
    /// Reads a list whose elements may contain commas, such as type names. A single string is one element and is not
    /// split.
    /// </summary>
    public IReadOnlyList<string> Names(string key) => Read(key, "a list of strings", value =>
        value.IsString() ? [.. new[] { LenientHoconValues.Plain(value.GetString()) }.Where(t => t.Length > 0)]
            : List(value));

    public bool Switch(string key) => Read(key, "on or off", value => LenientHoconValues.Switch(value.GetString()));

    /// <summary>Reads an enum value by name, ignoring case.</summary>
    public object Choice(string key, Type type, string expected) => Read(key, expected, value =>
        Enum.GetNames(type).FirstOrDefault(
            n => n.Equals(LenientHoconValues.Plain(value.GetString()), StringComparison.OrdinalIgnoreCase)) is { } name
            ? Enum.Parse(type, name) : throw new FormatException());

    public int Whole(string key) =>
        Read(key, "a whole number", value => LenientHoconValues.Whole(value.GetString()));

    /// <summary>Reads an integer, or a keyword that stands for an integer.</summary>
    public int Whole(string key, string word, int meaning) =>
        Read(key, $"a whole number or {word}", value =>
            LenientHoconValues.Plain(value.GetString()).Equals(word, StringComparison.OrdinalIgnoreCase)
                ? meaning : LenientHoconValues.Whole(value.GetString()));

    public TimeSpan Duration(string key, string expected = "a duration such as 500ms, 5s or 2m") =>
        Read(key, expected, value => LenientHoconValues.Duration(value.GetString()));

    public long Size(string key) =>
        Read(key, "a size such as 512 KiB or 4 MiB", value => LenientHoconValues.Bytes(value.GetString()));

    public int ShortSize(string key) =>
        Read(key, "a size below 2 GiB such as 512 KiB or 4 MiB",
            value => checked((int)LenientHoconValues.Bytes(value.GetString())));

    /// <summary>Returns the full configuration path from which a key's value is read, for error messages.</summary>
    public string Where(string key) => $"{(_own?.HasPath(key) == true ? _ownPath : _path)}.{key}";

    /// <exception cref="FloodConfigurationException">The value is not within the range.</exception>
    public static void Range<T>(string key, T value, T min, T max)
        where T : IComparable<T>
    {
        if (value.CompareTo(min) >= 0 && value.CompareTo(max) <= 0) return;
        throw new FloodConfigurationException($"{key} = {value} is out of range: it must be {min} to {max}.");
    }

    /// <summary>True for the path of a TLS setting, in HOCON or .NET style. Its value may be a secret.</summary>
    public static bool IsTls(string path) => path.Split('.', ':').Contains("tls", StringComparer.OrdinalIgnoreCase);

    /// <summary>Quotes a setting on one line. It omits a section or a TLS value, which may hold a secret.</summary>
    public static string Quote(string path, object value)
    {
        var text = string.Join(' ', $"{value}".Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));
        // An unexpanded ${VARIABLE} is no section.
        var hasSection = (value as HoconValue)?.IsObject() == true
            || text.Replace("${", "", StringComparison.Ordinal).Contains('{', StringComparison.Ordinal);
        return UntrustedTextSanitizer.Escape(path)
            + (hasSection || IsTls(path) ? "" : $" = {UntrustedTextSanitizer.Escape(text)}");
    }

    private string? ValueInPlaceOfSection(string key)
    {
        for (var end = key.LastIndexOf('.'); end > 0; end = key.LastIndexOf('.', end - 1))
        {
            var section = key[..end];
            if (!_config.HasPath(section) || _config.GetValue(section) is not { } value || value.IsObject()) continue;
            return $"{Quote(Where(section), value)} is wrong: it must be a section, as in "
                + $"{Where(section)} {{ {key[(end + 1)..]} = ... }}.";
        }
        return null;
    }

    private T Read<T>(string key, string expected, Func<HoconValue, T> read)
    {
        if (!_config.HasPath(key))
        {
            throw new FloodConfigurationException(
                ValueInPlaceOfSection(key) ?? $"{Where(key)} is missing: it must be {expected}.");
        }
        var value = _config.GetValue(key);
        try
        {
            return read(value);
        }
        // Akka's getters throw many exception types, and all of them mean that the value is invalid.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new FloodConfigurationException(
                $"{Quote(Where(key), value)} is wrong: it must be {expected}.", e);
        }
    }

    private static Config Checked(Config root, HoconReference reference, string path)
    {
        RefuseOptional(path, root.GetValue(path));
        if (!root.GetValue(path).IsObject())
        {
            throw new FloodConfigurationException(
                $"{Quote(path, root.GetValue(path))} is wrong: it must be a section, {path} {{ ... }}.");
        }
        RefuseUnknown(path, root.GetValue(path), reference.Known, reference);
        return root.GetConfig(path);
    }

    /// <summary>Creates the error for a misspelt key, which suggests the nearest known key or lists all.</summary>
    public static FloodConfigurationException UnknownKey(
        string path, string key, string product, ICollection<string> known) => new(
        $"{path}.{key} is not a setting of {product}."
        + (SpellingSuggester.Hint(key, known) is { Length: > 0 } hint
            ? hint : $" Allowed here: {string.Join(", ", known.Order())}."));

    /// <summary>Throws for unknown keys, so that a misspelt key does not silently fall back to the default.</summary>
    private static void RefuseUnknown(string path, HoconValue actual, HoconValue known, HoconReference reference)
    {
        if (!actual.IsObject()) return;
        var keys = known.GetObject().Items;
        foreach (var (key, value) in actual.GetObject().Items)
        {
            if (!keys.TryGetValue(key, out var twin)) throw UnknownKey(path, key, reference.Product, keys.Keys);
            RefuseOptional($"{path}.{key}", value);
            if (!twin.IsObject()) continue;
            if (!reference.Open.Contains(key))
            {
                RefuseUnknown($"{path}.{key}", value, twin, reference);
            }
            else if (value.IsObject())
            {
                foreach (var (inner, content) in value.GetObject().Items)
                    RefuseOptional($"{path}.{key}.{inner}", content);
            }
        }
    }

    /// <summary>
    /// Throws if the value uses an optional substitution, <c>${?NAME}</c>, which Akka's parser does not support. The
    /// parser substitutes the whole configuration instead, so the value contains itself and reading it could loop
    /// forever.
    /// </summary>
    private static void RefuseOptional(string path, HoconValue value)
    {
        if (!value.Values.Any(part => part is HoconSubstitution { Path: null or "" }) && !ContainsItself(path, value))
            return;
        throw new FloodConfigurationException(
            $"{path} is wrong: Akka's HOCON does not support ${{?NAME}}. Write a value, or read the environment "
            + "variable in code and set the property of the settings.");
    }

    /// <summary>
    /// True if the value contains its own path, which means that the parser substituted the whole configuration for it.
    /// </summary>
    private static bool ContainsItself(string path, HoconValue value)
    {
        foreach (var key in path.Split('.'))
            if (!value.IsObject() || !value.GetObject().Items.TryGetValue(key, out value!)) return false;
        return true;
    }

    private static string[] List(HoconValue value) =>
        // Reject objects instead of testing IsArray, because Akka reports false for IsArray on an empty list.
        value.IsObject() ? throw new FormatException() : [.. value.GetStringList().Select(LenientHoconValues.Plain)];
}
