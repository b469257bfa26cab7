using System.Globalization;
using System.Reflection;
using System.Text;
using static System.FormattableString;

namespace FloodActors;

/// <summary>The value type of a setting. The configuration reader defines the syntax of each kind.</summary>
internal enum SettingKind
{
    /// <summary>A printable string, whose allowed range is a length in UTF-8 bytes.</summary>
    Text,

    /// <summary>A list of texts.</summary>
    Texts,

    /// <summary>A list of .NET types.</summary>
    Types,

    /// <summary>On or off.</summary>
    Switch,

    /// <summary>A value of an enum.</summary>
    Choice,

    /// <summary>A whole number.</summary>
    Number,

    /// <summary>A size in bytes.</summary>
    Size,

    /// <summary>A time span.</summary>
    Duration,
}

/// <summary>A constraint of one setting relative to another.</summary>
/// <param name="Key">The other setting, which has the same kind.</param>
/// <param name="IsAtLeast">True if the other setting is a lower bound, false if it is an upper bound.</param>
/// <param name="Divisor">The divisor applied to the other setting's value: 1 or 2.</param>
internal sealed record CrossSettingConstraint(string Key, bool IsAtLeast, int Divisor = 1)
{
    /// <summary>The other setting.</summary>
    public SettingDefinition Other => field ??= SettingsTable.Of(Key);

    public override string ToString() => $"at {(IsAtLeast ? "least" : "most")} {(Divisor == 2 ? "half of " : "")}{Key}";
}

/// <summary>
/// The key, type and range of a setting. The key also names its property: <c>seen.max-age</c> is
/// <see cref="FloodSettings.SeenMaxAge"/>. The setting's rationale is in <c>reference.conf</c>. See
/// <see cref="SettingsTable"/>.
/// </summary>
internal sealed record SettingDefinition
{
    private readonly PropertyInfo _property;
    private readonly Func<FloodSettings, object?> _read;

    public SettingDefinition(string key, SettingKind kind)
    {
        var name = string.Concat(key.Split('.', '-').Select(word => char.ToUpperInvariant(word[0]) + word[1..]));
        (Key, Kind) = (key, kind);
        _property = typeof(FloodSettings).GetProperty(name)
            ?? throw new ArgumentException($"FloodSettings has no property {name}.", nameof(key));
        _read = GetterOf(_property);
    }

    /// <summary>The setting's HOCON path within the <c>flood</c> section.</summary>
    public string Key { get; }

    public SettingKind Kind { get; }

    /// <summary>
    /// The property's type: an enum for a <see cref="SettingKind.Choice"/>, and int or long for a size.
    /// </summary>
    public Type Type => _property.PropertyType;

    /// <summary>What a numeric setting counts, such as "messages", for use in error messages.</summary>
    public string Unit { get; private init; } = "";

    /// <summary>The inclusive range in the units of <see cref="Measure"/>, or null if there is none.</summary>
    public (long Least, long Most)? Range { get; private init; }

    /// <summary>
    /// A word that is allowed in place of a number, such as <c>all</c>, and the value that it stands for.
    /// </summary>
    public (string Text, int Value)? Keyword { get; private init; }

    /// <summary>An optional constraint relative to another setting.</summary>
    public CrossSettingConstraint? Relation { get; private init; }

    /// <summary>Describes the allowed values, in the same words as the comment in <c>reference.conf</c>.</summary>
    public string Allowed
    {
        get
        {
            if (Kind == SettingKind.Choice) return string.Join(" or ", Enum.GetNames(Type)).ToLowerInvariant();
            if (Range is not { } range) return "";
            var words = $"{Print(range.Least)} to {Print(range.Most)}";
            if (Kind == SettingKind.Text) words += " bytes";
            if (Keyword is { } word) words += $", or {word.Text}";
            return Relation is null ? words : $"{words}, and {Relation}";
        }
    }

    /// <summary>Defines a printable string setting, with a minimum and maximum length in UTF-8 bytes.</summary>
    public static SettingDefinition Text(string key, int min, int max) =>
        new(key, SettingKind.Text) { Range = (min, max) };

    public static SettingDefinition Number(string key, string unit, int min, int max) =>
        new(key, SettingKind.Number) { Unit = unit, Range = (min, max) };

    public static SettingDefinition Size(string key, long min, long max) =>
        new(key, SettingKind.Size) { Range = (min, max) };

    public static SettingDefinition Duration(string key, TimeSpan min, TimeSpan max) =>
        new(key, SettingKind.Duration) { Range = (min.Ticks, max.Ticks) };

    /// <summary>Allows a keyword as an alternative to a number.</summary>
    public SettingDefinition Or(string word, int value) => this with { Keyword = (word, value) };

    /// <summary>Requires the value to be at least that of another setting.</summary>
    public SettingDefinition AtLeast(string key) =>
        this with { Relation = new CrossSettingConstraint(key, IsAtLeast: true) };

    /// <summary>Requires the value to be at most that of another setting, or half of it.</summary>
    public SettingDefinition AtMost(string key, int part = 1) =>
        this with { Relation = new CrossSettingConstraint(key, IsAtLeast: false, part) };

    /// <summary>Reads the setting's value.</summary>
    public object? Value(FloodSettings settings) => _read(settings);

    /// <summary>Returns a copy of the settings with this value changed.</summary>
    public FloodSettings Change(FloodSettings settings, object value)
    {
        var copy = settings with { };
        _property.SetValue(copy, value);
        return copy;
    }

    /// <summary>Checks the value against its range and its related setting.</summary>
    /// <exception cref="FloodConfigurationException">
    /// The value is invalid. The message states the allowed values.
    /// </exception>
    public void Check(FloodSettings settings)
    {
        var value = Value(settings)
            ?? throw new FloodConfigurationException($"flood.{Key} is null; it must have a value.");
        if (Kind == SettingKind.Choice && !Enum.IsDefined(Type, value))
            throw new FloodConfigurationException($"flood.{Key} = {value} is out of range: it must be {Allowed}.");
        if (value is string text && text.Any(char.IsControl))
            throw new FloodConfigurationException($"flood.{Key} must not contain control characters.");
        if (Range is not { } range) return;

        var measure = Measure(value);
        if (Keyword is { } word && measure == word.Value) return;
        if (measure < range.Least || measure > range.Most) throw OutOfRange(value, measure);
        if (Relation is not { } relation) return;
        var other = relation.Other;
        var bound = other.Measure(other.Value(settings)!);
        if (relation.IsAtLeast ? measure >= bound / relation.Divisor : measure <= bound / relation.Divisor) return;
        throw new FloodConfigurationException(
            $"flood.{Key} = {Print(measure)} must be {relation}, and flood.{other.Key} = {Print(bound)}: "
            + "change one of the two.");
    }

    /// <summary>Formats a value of this setting as it would be written in HOCON.</summary>
    public string Print(long measure) => Kind switch
    {
        _ when Keyword is { } word && measure == word.Value => word.Text,
        SettingKind.Size => PrintSize(measure),
        SettingKind.Duration => PrintDuration(measure),
        _ => measure.ToString(CultureInfo.InvariantCulture),
    };

    /// <summary>
    /// Binds a property's getter. <see cref="PropertyInfo.GetValue(object)"/> emits and compiles a stub on its second
    /// call, which slows the start of every node. Only the few switches and enums still use it.
    /// </summary>
    private static Func<FloodSettings, object?> GetterOf(PropertyInfo property)
    {
        var (type, getter) = (property.PropertyType, property.GetMethod!);
        if (!type.IsValueType) return getter.CreateDelegate<Func<FloodSettings, object?>>();
        return type == typeof(int) ? Boxing<int>()
            : type == typeof(long) ? Boxing<long>()
            : type == typeof(TimeSpan) ? Boxing<TimeSpan>()
            : property.GetValue;

        Func<FloodSettings, object?> Boxing<T>()
        {
            var read = getter.CreateDelegate<Func<FloodSettings, T>>();
            return settings => read(settings);
        }
    }

    private long Measure(object value) => value switch
    {
        string text => string.IsNullOrWhiteSpace(text) ? 0 : Encoding.UTF8.GetByteCount(text),
        TimeSpan time => time.Ticks,
        _ => Convert.ToInt64(value, CultureInfo.InvariantCulture),
    };

    private FloodConfigurationException OutOfRange(object value, long measure)
    {
        if (value is string text)
        {
            var length = measure == 0 ? "empty" : $"{measure} bytes long";
            return new FloodConfigurationException($"flood.{Key} is {length}; it must be {Allowed}.");
        }
        var unit = Unit.Length == 0 ? "" : $" ({Unit})";
        return new FloodConfigurationException(
            $"flood.{Key} = {Print(measure)} is out of range: it must be {Allowed}{unit}.");
    }

    private static string PrintSize(long bytes)
    {
        (string Name, int Shift)[] units = [("TiB", 40), ("GiB", 30), ("MiB", 20), ("KiB", 10)];
        foreach (var (name, shift) in units)
        {
            var whole = bytes >> shift;
            if (whole > 0 && whole << shift == bytes) return Invariant($"{whole} {name}");
        }
        return Invariant($"{bytes} B");
    }

    private static string PrintDuration(long ticks)
    {
        (string Name, long Ticks)[] units =
        [
            ("d", TimeSpan.TicksPerDay), ("h", TimeSpan.TicksPerHour),
            ("m", TimeSpan.TicksPerMinute), ("s", TimeSpan.TicksPerSecond),
        ];
        if (ticks == 0) return "0s";
        foreach (var (name, each) in units)
            if (ticks % each == 0) return Invariant($"{ticks / each}{name}");
        return Invariant($"{(decimal)ticks / TimeSpan.TicksPerMillisecond:0.####}ms");
    }
}
