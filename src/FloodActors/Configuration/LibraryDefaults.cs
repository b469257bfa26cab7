using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace FloodActors.Sections;

/// <summary>
/// The library's <c>reference.conf</c>, parsed once. All copies share their literals, and Akka keeps those instances
/// when it merges configurations. A default can therefore be told from an equal value of the application.
/// </summary>
internal static class LibraryDefaults
{
    private static readonly Config s_config =
        ConfigurationFactory.FromResource("FloodActors.reference.conf", typeof(LibraryDefaults).Assembly);

    /// <summary>
    /// An empty configuration that a registration with Akka.Hosting appends to the application's chain of fallbacks.
    /// The real defaults are added last, so that they hide no setting. The TLS checks look for this instance in the
    /// chain to tell whether the application added a setting before or after the registration.
    /// </summary>
    public static Config Placeholder { get; } = "flood.listener-dispatcher {}";

    /// <summary>Returns a copy, in which the caller may add, replace and remove values.</summary>
    public static Config Copy() => new(new HoconRoot(Copy(s_config.Root)));

    /// <summary>True if a configuration has every key and subsection of the section <c>flood</c>.</summary>
    public static bool AreIn(Config config) =>
        s_config.GetValue("flood").GetObject().Items.Keys.All(key => config.HasPath($"flood.{key}"));

    /// <summary>True if the scalar at a path comes from a copy of the defaults.</summary>
    public static bool Supply(Config config, string path) => s_config.GetValue(path) is { } own
        && own.Values.SequenceEqual(config.GetValue(path).Values, ReferenceEqualityComparer.Instance);

    private static HoconValue Copy(HoconValue value) => new([.. value.Values.Select(Copy)], adoptedFromFallback: false);

    private static HoconArray Copy(HoconArray array) => [.. array.Select(Copy)];

    private static IHoconElement Copy(IHoconElement element)
    {
        if (element is HoconArray array) return Copy(array);
        if (element is not HoconObject section) return element;
        var copy = new HoconObject();
        foreach (var (key, value) in section.Items) copy.Items[key] = Copy(value);
        return copy;
    }
}
