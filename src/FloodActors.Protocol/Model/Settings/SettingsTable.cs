using static FloodActors.SettingDefinition;

namespace FloodActors;

/// <summary>
/// The single list of settings and their ranges, which drives HOCON parsing and <see cref="FloodSettings.Validate"/>. A
/// test compares each key, default and <see cref="SettingDefinition.Allowed"/> text with <c>reference.conf</c>. To add
/// a setting, add a property to <see cref="FloodSettings"/>, a row here, and an entry with its rationale in
/// <c>reference.conf</c>.
/// </summary>
internal static class SettingsTable
{
    /// <summary>The highest allowed value of <c>flood.capacity</c>.</summary>
    public const int MaxCapacity = 10_000_000;

    private const int KiB = 1 << 10;
    private const int MiB = 1 << 20;
    private const long GiB = 1L << 30;
    private const long TiB = 1L << 40;

    public static IReadOnlyList<SettingDefinition> Rows { get; } =
    [
        Text("node-name", 0, 256),
        Text("label", 0, 128),
        new("peers", SettingKind.Texts),
        new("seeds", SettingKind.Texts),
        new("member-hosts", SettingKind.Texts),
        Duration("alone-after", TimeSpan.Zero, Minutes(60)),
        new("stay-ready", SettingKind.Switch),
        new("topics", SettingKind.Texts),
        Number("capacity", "messages", 1, MaxCapacity),
        Size("max-message-size", KiB, 256 * MiB),
        Size("capacity-bytes", KiB, TiB).AtLeast("max-message-size"),
        // max-lag is limited to 8 GiB because every retained message needs an entry in the deduplication index. More
        // than 8 GiB of tiny messages (128 bytes of overhead each) could overflow that index.
        Size("max-lag", KiB, 8 * GiB).AtLeast("max-message-size"),
        new("on-lag", SettingKind.Choice),
        Duration("lag-timeout", TimeSpan.Zero, TimeSpan.FromDays(365)),
        Number("max-peers", "links", 1, 65_535),
        Number("max-pending-links", "links", 1, 65_535),
        new("message-id", SettingKind.Choice),
        new("content-hash", SettingKind.Choice),
        Number("seen.max-count", "ids", 1000, 100_000_000).AtLeast("capacity"),
        Duration("seen.max-age", Seconds(10), TimeSpan.FromDays(365)),
        Number("seen.max-origins", "origins", 16, 10_000_000),
        Number("seen.max-intervals", "gaps", 2, 1_000_000),
        Number("keys.max-count", "keys", 1, 10_000_000),
        Size("keys.max-bytes", KiB, TiB).AtLeast("max-message-size"),
        Number("max-rejected", "messages", 0, 1_000_000_000),
        Duration("validator-time", Milliseconds(1), Minutes(1)),
        Number("append-queue", "messages", 1, 10_000_000),
        Size("append-queue-bytes", KiB, TiB).AtLeast("max-message-size"),
        Number("max-concurrent-queries", "queries", 1, 1_000_000),
        Number("event-buffer", "events", 16, 1_000_000),
        Duration("peer-timeout", Seconds(1), Minutes(10)),
        Duration("catch-up-window", TimeSpan.Zero, TimeSpan.FromDays(1)),
        Duration("peer-grace", TimeSpan.Zero, TimeSpan.FromDays(1)),
        Duration("leave-timeout", TimeSpan.Zero, Minutes(10)),
        Size("max-frame", FloodSettings.MinFrameBytes, 64_000),
        // The minimum must fit the largest record of message ids, which can span several small frames. Otherwise the
        // peer would retransmit that record forever.
        Size("reassembly-bytes", 48 * KiB, TiB).AtLeast("max-message-size"),
        Size("window", FloodSettings.MinFrameBytes, 64 * MiB).AtLeast("max-frame"),
        Number("redundancy", "copies", 0, 16).Or("all", FloodSettings.EveryRoute),
        Duration("ping-interval", Milliseconds(100), Minutes(5)).AtMost("peer-timeout", part: 2),
        Duration("resend-timeout", Milliseconds(50), Minutes(10)).AtMost("peer-timeout"),
        Duration("redial.min", Milliseconds(10), Minutes(10)),
        Duration("redial.max", Milliseconds(10), Minutes(60)).AtLeast("redial.min"),
        new("local-frames", SettingKind.Switch),
        Number("listener.batch", "messages", 1, 65_536),
        Number("listener.max-names", "subscribers", 1, 1_000_000),
        Text("listener.dispatcher", 1, 256),
        Number("json.max-depth", "nested", 1, 512),
        new("hyperion.types", SettingKind.Types),
        Number("hyperion.max-depth", "nested", 1, 512),
        Text("store.path", 0, 4096),
        Duration("store.keep-for", Minutes(1), FloodSettings.Forever),
        Duration("store.keep-unhandled", TimeSpan.Zero, FloodSettings.Forever),
        Size("store.keep-bytes", MiB, 16 * TiB),
        new("store.on-failure", SettingKind.Choice),
        new("trace", SettingKind.Switch),
    ];

    /// <summary>Returns the definition of the setting with this HOCON key.</summary>
    public static SettingDefinition Of(string key) => Rows.First(row => row.Key == key);

    private static TimeSpan Milliseconds(int count) => TimeSpan.FromMilliseconds(count);

    private static TimeSpan Seconds(int count) => TimeSpan.FromSeconds(count);

    private static TimeSpan Minutes(int count) => TimeSpan.FromMinutes(count);
}
