using System.Collections;
using System.Reflection;
using Akka.Configuration.Hocon;

namespace FloodActors.Tests;

/// <summary>
/// Checks that the settings table, the properties, and <c>reference.conf</c> with its comments agree. A new setting is
/// covered as soon as it has a row.
/// </summary>
public sealed class SettingsTableTests
{
    /// <summary>Keys under <c>flood</c> that configure the mailbox, dispatchers and transport, not the node.</summary>
    private static readonly string[] NotSettings =
    [
        "mailbox.mailbox-type", "mailbox.foreign-limit",
        "dispatcher.type", "dispatcher.executor", "dispatcher.throughput",
        "listener-dispatcher.type", "listener-dispatcher.executor", "listener-dispatcher.throughput",
        "listener-dispatcher.may-block",
        "tls.certificate", "tls.key", "tls.password", "tls.authority",
    ];

    private static readonly Dictionary<string, string> Comments = ReadComments();

    public static TheoryData<string> Keys => SettingsTests.Keys;

    [Fact]
    public void Table_has_exactly_the_keys_of_reference_conf() =>
        Assert.Equal(
            Walk(FloodExtension.DefaultConfig().GetConfig("flood").Root, "").Except(NotSettings).Order(),
            SettingsTable.Rows.Select(row => row.Key).Order());

    [Fact]
    public void Defaults_in_code_match_reference_conf()
    {
        var (read, own) = (FloodSettingsReader.Read(SettingsTests.Root(""), Flood.DefaultName), new FloodSettings());
        read.Validate();
        foreach (var row in SettingsTable.Rows)
        {
            var (inReference, inCode) = (row.Value(read), row.Value(own));
            Assert.True(Same(inReference, inCode), $"{row.Key}: reference.conf {inReference}, code {inCode}");
        }
    }

    [Fact]
    public void Every_FloodSettings_property_has_a_row_in_the_settings_table() =>
        Assert.Equal(Properties().Count(), SettingsTable.Rows.Count);

    [Theory]
    [MemberData(nameof(Keys))]
    public void Each_HOCON_key_changes_only_its_own_FloodSettings_property(string key)
    {
        var row = SettingsTable.Of(key);
        var before = new FloodSettings();
        var other = row.Kind switch
        {
            SettingKind.Text => "other",
            SettingKind.Texts => "[\"a:1\"]",
            SettingKind.Types => "[\"System.Version\"]",
            SettingKind.Switch => row.Value(before) is true ? "off" : "on",
            SettingKind.Choice => Enum.GetNames(row.Type).First(n => n != $"{row.Value(before)}").ToLowerInvariant(),
            _ when key == "store.keep-unhandled" => "30d", // its default is the highest value
            _ when key == "max-message-size" => "32 MiB", // a larger value would raise other defaults
            _ => $"\"{row.Print(row.Range!.Value.Most)}\"",
        };
        var after = FloodSettingsReader.Read(SettingsTests.Root($"flood.{key} = {other}"), Flood.DefaultName);
        var changed = Assert.Single(Properties(), p => !Same(p.GetValue(before), p.GetValue(after)));
        Assert.Equal(changed.GetValue(after), row.Value(after));
        Assert.Equal(changed.PropertyType, row.Type);
        if (row.Range is { } range && row.Kind != SettingKind.Text) Assert.Contains(row.Print(range.Most), row.Allowed);
    }

    [Theory]
    [MemberData(nameof(Keys))]
    public void Comment_of_each_key_states_its_range_unit_and_choices(string key)
    {
        var row = SettingsTable.Of(key);
        Assert.True(Comments.TryGetValue(key, out var comment), $"reference.conf says nothing of {key}.");
        Assert.Contains(row.Unit, comment, StringComparison.OrdinalIgnoreCase);
        if (row.Kind == SettingKind.Choice)
            Assert.All(row.Allowed.Split(" or "), choice => Assert.Contains(choice, comment, StringComparison.Ordinal));
        else
            Assert.Contains(row.Allowed, comment, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Keys))]
    public void Value_just_outside_its_range_or_a_limit_set_by_another_setting_is_rejected(string key)
    {
        var row = SettingsTable.Of(key);
        if (row.Range is { } range)
        {
            foreach (var (measure, isAllowed) in new[]
            {
                (range.Least - 1, false), (range.Least, true), (range.Most, true), (range.Most + 1, false),
            })
            {
                if (ValueOfSize(row, measure) is not { } value) continue;
                var settings = RelaxRelation(row.Change(new FloodSettings(), value), row, measure);
                if (isAllowed) row.Check(settings);
                else SettingsTests.AssertConfigurationError(() => row.Check(settings), $"flood.{key} ", row.Allowed);
            }
        }
        if (row.Relation is { } relation)
        {
            var other = SettingsTable.Of(relation.Key);
            var settings = other.Change(new FloodSettings(), ValueOfSize(other, 4_000_000)!);
            var bound = 4_000_000 / relation.Divisor;
            row.Check(row.Change(settings, ValueOfSize(row, bound)!));
            var beyond = row.Change(settings, ValueOfSize(row, relation.IsAtLeast ? bound - 1 : bound + 1)!);
            SettingsTests.AssertConfigurationError(
                () => row.Check(beyond), $"flood.{key} = ", $"{relation}", $"flood.{relation.Key} = ", "change one");
        }
    }

    /// <summary>The deduplication index must hold as many ids as the largest limits allow.</summary>
    [Fact]
    public void Deduplication_index_is_large_enough_for_the_maximum_settings()
    {
        long MaxOf(string key) => SettingsTable.Of(key).Range!.Value.Most;
        var slots = MaxOf("seen.max-count") + MaxOf("capacity") + (MaxOf("max-lag") / FloodMessage.Overhead);
        Assert.InRange(slots, 1, FloodActors.Deduplication.HashToSlotIndex.MaxCapacity);
    }

    /// <summary>
    /// Converts a number (a text length, ticks or a count) to a value of the setting's type. Returns null for a
    /// negative text length.
    /// </summary>
    private static object? ValueOfSize(SettingDefinition row, long measure) => row.Kind switch
    {
        SettingKind.Text => measure < 0 ? null : new string('x', (int)measure),
        SettingKind.Duration => TimeSpan.FromTicks(measure),
        _ when row.Type == typeof(long) => measure,
        _ => (int)measure,
    };

    /// <summary>
    /// If the setting is limited by another setting, changes that other setting so that it permits the value under
    /// test.
    /// </summary>
    private static FloodSettings RelaxRelation(FloodSettings settings, SettingDefinition row, long measure)
    {
        if (row.Relation is not { } relation) return settings;
        var other = SettingsTable.Of(relation.Key);
        var bound = relation.IsAtLeast ? Math.Min(measure, other.Range!.Value.Least) : measure * relation.Divisor;
        return other.Change(settings, ValueOfSize(other, bound)!);
    }

    /// <summary>The comment above each key of <c>reference.conf</c>, on one line.</summary>
    private static Dictionary<string, string> ReadComments()
    {
        using var stream = typeof(Flood).Assembly.GetManifestResourceStream("FloodActors.reference.conf")!;
        var (comments, path, comment) = (new Dictionary<string, string>(), new List<string>(), new List<string>());
        using var reader = new StreamReader(stream);
        while (reader.ReadLine()?.Trim() is { } line)
        {
            if (line.StartsWith('#'))
            {
                comment.Add(line.TrimStart('#', ' '));
                continue;
            }
            if (line.EndsWith('{')) path.Add(line[..^1].Trim());
            else if (line == "}") path.RemoveAt(path.Count - 1);
            else if (line.Contains(" = ", StringComparison.Ordinal) && comment.Count > 0)
                comments[string.Join('.', path.Skip(1).Append(line.Split(" = ")[0]))] = string.Join(' ', comment);
            comment.Clear();
        }
        return comments;
    }

    private static IEnumerable<PropertyInfo> Properties() =>
        typeof(FloodSettings).GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(property => property.PropertyType != typeof(IFloodValidator)) // can only be set in code
            .Where(property => !property.IsDefined(typeof(ObsoleteAttribute)));

    private static bool Same(object? left, object? right) =>
        left is IEnumerable a and not string && right is IEnumerable b
            ? a.Cast<object>().SequenceEqual(b.Cast<object>())
            : Equals(left, right);

    private static IEnumerable<string> Walk(HoconValue value, string path)
    {
        foreach (var (key, child) in value.GetObject().Items)
        {
            if (key == "instances") continue;
            if (!child.IsObject()) yield return path + key;
            else foreach (var inner in Walk(child, $"{path}{key}.")) yield return inner;
        }
    }
}
