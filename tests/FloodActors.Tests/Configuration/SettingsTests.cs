using Akka.Actor;
using Akka.Configuration;
using FloodActors.Sections;

namespace FloodActors.Tests;

/// <summary>Every configuration error is reported in one line that says what to change.</summary>
public sealed class SettingsTests
{
    public static TheoryData<string> Keys { get; } = [.. SettingsTable.Rows.Select(row => row.Key)];

    [Theory]
    [MemberData(nameof(Keys))]
    public void Missing_key_is_reported_instead_of_defaulted(string key)
    {
        var config = FloodExtension.DefaultConfig();
        var items = config.GetConfig("flood").Root.GetObject();
        foreach (var part in key.Split('.')[..^1]) items = items.Items[part].GetObject();
        Assert.True(items.Items.Remove(key.Split('.')[^1]));
        AssertConfigurationError(() => FloodSettingsReader.Read(config, Flood.DefaultName), $"flood.{key} is missing");
    }

    [Theory]
    [InlineData("flood.capacty = 5", "flood.capacty", "not a setting", "capacity")]
    [InlineData("flood.seen.max-cout = 5", "flood.seen.max-cout", "not a setting", "max-count")]
    [InlineData("flood.instances.prices.capacty = 5", "flood.instances.prices.capacty", "not a setting", "capacity")]
    [InlineData("flood.capacity = many", "flood.capacity", "many", "whole number")]
    [InlineData("flood.capacity = 1.5", "flood.capacity", "1.5", "whole number")]
    [InlineData("flood.capacity = 99999999999", "flood.capacity", "99999999999", "whole number")]
    [InlineData("flood.capacity = \"\"", "flood.capacity", "whole number")]
    [InlineData("flood.capacity = []", "flood.capacity", "whole number")]
    [InlineData("flood.capacity { a = 1 }", "flood.capacity", "whole number")]
    [InlineData("flood.capacity = 0", "flood.capacity", "0", "1 to 10000000", "messages")]
    [InlineData(
        "flood.capacity = 5000000", "flood.seen.max-count = 1000000", "at least capacity", "flood.capacity = 5000000")]
    [InlineData("flood.capacity-bytes = 4 furlongs", "flood.capacity-bytes", "4 furlongs", "a size")]
    [InlineData("flood.capacity-bytes = -1 MiB", "flood.capacity-bytes", "-1 MiB", "a size")]
    [InlineData(
        "flood.capacity-bytes = 1 MiB",
        "flood.capacity-bytes = 1 MiB", "at least max-message-size", "flood.max-message-size = 4 MiB")]
    [InlineData("flood.max-message-size = 3 GiB", "flood.max-message-size", "3 GiB", "below 2 GiB")]
    [InlineData("flood.peer-timeout = soon", "flood.peer-timeout", "soon", "a duration")]
    [InlineData("flood.peer-timeout = infinite", "flood.peer-timeout", "infinite", "a duration")]
    [InlineData("flood.peer-timeout = 10ms", "flood.peer-timeout", "10ms", "1s to 10m")]
    [InlineData(
        "flood.ping-interval = 3s",
        "flood.ping-interval = 3s", "at most half of peer-timeout", "flood.peer-timeout = 5s")]
    [InlineData("flood.on-lag = explode", "flood.on-lag", "explode", "skip or disconnect or wait")]
    [InlineData("flood.message-id = 1", "flood.message-id", "1", "content or sequence")]
    [InlineData("flood.content-hash = md5", "flood.content-hash", "md5", "xxhash128 or sha256")]
    [InlineData("flood.local-frames = maybe", "flood.local-frames", "maybe", "on or off")]
    [InlineData("flood.peers { a = 1 }", "flood.peers", "a list")]
    [InlineData(
        "flood.hyperion.types = [\"No.Such.Type, Nowhere\"]",
        "flood.hyperion.types", "No.Such.Type, Nowhere", "Namespace.Name, Assembly")]
    [InlineData("flood.hyperion.types = [\"[[[,,,\"]", "flood.hyperion.types", "[[[,,,", "Namespace.Name, Assembly")]
    [InlineData(
        "flood.hyperion.types = [\"A.B, C, Version=x\"]",
        "flood.hyperion.types", "A.B, C, Version=x", "Namespace.Name, Assembly")]
    [InlineData("flood.seen = 5", "flood.seen = 5", "it must be a section", "max-count")]
    [InlineData("flood = 5", "flood = 5", "a section")]
    public void Invalid_value_is_reported_with_the_allowed_values(string hocon, params string[] parts) =>
        AssertConfigurationError(() => Read(hocon), parts);

    [Fact]
    public void Mailbox_limit_is_validated() => AssertConfigurationError(
        () => Read("flood.mailbox.foreign-limit = many"), "flood.mailbox.foreign-limit", "whole number");

    [Fact]
    public void Misspelt_key_of_the_mailbox_or_the_transport_is_refused()
    {
        AssertConfigurationError(() => Read("flood.mailbox.foreign-limt = 5"), "foreign-limt", "foreign-limit");
        AssertConfigurationError(
            () => NodeAddressSettings.Check("akka.remote.dot-netty.tcp.flood.only-dialed = on"),
            "only-dialed", "only-dialled");
    }

    [Fact]
    public void Another_mailbox_type_has_its_own_keys() => Assert.Equal(
        Read("").Capacity,
        Read("flood.mailbox { mailbox-type = \"Akka.Dispatch.BoundedMailbox\", mailbox-capacity = 5 }").Capacity);

    [Fact]
    public void More_peer_addresses_than_max_peers_fail_the_start() => AssertConfigurationError(
        () => TestNode.Start("node", configure: s => s with { MaxPeers = 1, Peers = ["127.0.0.1:1", "127.0.0.1:2"] }),
        "flood.peers lists 2 addresses", "flood.max-peers is 1");

    [Fact]
    public void Raising_max_message_size_also_raises_the_defaults_of_related_limits()
    {
        var settings = new FloodSettings
        {
            MaxMessageSize = 100 << 20, CapacityBytes = 200 << 20, MaxLag = 200 << 20, AppendQueueBytes = 200 << 20,
        };
        settings.Validate();
        Assert.Equal((100 << 20, 100 << 20), (settings.KeysMaxBytes, settings.ReassemblyBytes));
        AssertConfigurationError(
            (settings with { KeysMaxBytes = 50 << 20 }).Validate, "flood.keys.max-bytes");
    }

    /// <summary>
    /// Akka's HOCON parser mishandles <c>${?NAME}</c>, and reading the value that it produces would crash the process.
    /// </summary>
    [Theory]
    [InlineData("flood.capacity = ${?NAME}", "flood.capacity is wrong")]
    [InlineData("flood.node-name = a-${?NAME}", "flood.node-name is wrong")]
    [InlineData("flood.peers = ${?NAME}", "flood.peers is wrong")]
    [InlineData("flood.seen.max-count = ${?NAME}", "flood.seen.max-count is wrong")]
    [InlineData("flood.seen = ${?NAME}", "flood.seen is wrong")]
    [InlineData("flood.mailbox.foreign-limit = ${?NAME}", "flood.mailbox.foreign-limit is wrong")]
    [InlineData("flood.cluster = ${?NAME}", "flood.cluster is wrong")]
    [InlineData("flood = ${?NAME}", "flood is wrong")]
    public void Optional_substitution_unsupported_by_Akka_HOCON_is_reported(string hocon, string named) =>
        AssertConfigurationError(() => Read(hocon), named, "does not support ${?NAME}", "environment variable");

    [Theory]
    [InlineData("512", 512), InlineData("1 kB", 1000), InlineData("1 KiB", 1024)]
    [InlineData("2KiB", 2048), InlineData("0.5 KiB", 512), InlineData("1K", 1024)]
    [InlineData("64 kb", 64_000), InlineData("64 KB", 64_000), InlineData("1 kib", 1024), InlineData("600 bytes", 600)]
    [InlineData("'1 KiB'", 1024), InlineData("1\u00A0kB", 1000)]
    public void Sizes_accept_common_units(string text, int bytes) =>
        Assert.Equal(bytes, FloodSettingsReader.Read(Root($"flood.window = \"{text}\""), Flood.DefaultName).Window);

    [Theory]
    [InlineData("5 sec"), InlineData("5S"), InlineData("5 seconds"), InlineData("00:00:05"), InlineData("5000")]
    [InlineData("5000 msec"), InlineData("PT5S"), InlineData("“5s”"), InlineData(" 5\u00A0s ")]
    public void Durations_accept_common_spellings(string text) => Assert.Equal(
        TimeSpan.FromSeconds(5), Read($"flood.peer-timeout = \"{text}\"").PeerTimeout);

    [Theory]
    [InlineData("5 min", 300), InlineData("1h30m", 5400), InlineData("1 hr", 3600), InlineData("1d", 86_400)]
    [InlineData("01:30:00", 5400), InlineData("0", 0)]
    public void Durations_accept_minutes_hours_and_days(string text, int seconds) => Assert.Equal(
        TimeSpan.FromSeconds(seconds), Read($"flood.peer-grace = \"{text}\"").PeerGrace);

    [Theory]
    [InlineData("TRUE", true), InlineData("Yes", true), InlineData("1", true), InlineData("On", true)]
    [InlineData("False", false), InlineData("NO", false), InlineData("0", false)]
    public void Switches_accept_common_spellings(string text, bool isOn) =>
        Assert.Equal(isOn, Read($"flood.local-frames = {text}").LocalFrames);

    [Theory]
    [InlineData("\"a:1\"", "a:1"), InlineData("\"a:1, b:2\"", "a:1 b:2"), InlineData("\"\"", "")]
    [InlineData("[\"'a:1'\", \"“b:2”\"]", "a:1 b:2")]
    public void Single_string_is_accepted_as_a_list(string peers, string expected) =>
        Assert.Equal(expected, string.Join(' ', Read($"flood.peers = {peers}").Peers));

    [Theory]
    [InlineData("“Zoë”", "Zoë"), InlineData("'Zoë'", "Zoë")]
    [InlineData("it's", "it's"), InlineData("'a' or 'b'", "'a' or 'b'")]
    public void Quotes_around_a_name_are_stripped(string text, string name) =>
        Assert.Equal(name, Read($"flood.node-name = \"{text}\"").NodeName);

    [Fact]
    public async Task Duration_without_a_unit_logs_a_warning_with_its_interpretation()
    {
        const string Hocon = """
            akka.loglevel = WARNING
            akka.stdout-loglevel = OFF
            akka.loggers = ["Akka.TestKit.TestEventListener, Akka.TestKit"]
            akka.test.filter-leeway = 2m
            flood { peer-grace = 120, peer-timeout = 5s, resend-timeout = 0.5s, leave-timeout = 0 }
            flood.instances.prices.seen.max-age = 20000
            """;
        var kit = new Akka.TestKit.Xunit2.TestKit(Hocon);
        await kit.EventFilter.Warning(contains: "flood.peer-grace = 120 is read as 120 milliseconds")
            .ExpectOneAsync(() => Task.FromResult(Flood.Get(kit.Sys)));
        await kit.EventFilter.Warning(contains: "flood.instances.prices.seen.max-age = 20000 is read as")
            .ExpectOneAsync(() => Task.FromResult(Flood.Get(kit.Sys, "prices")));
        kit.Shutdown();
    }

    [Fact]
    public void Named_instance_overrides_some_settings_and_inherits_the_rest()
    {
        const string hocon = """
            flood {
              capacity = 7
              max-peers = 9
              instances {
                prices { capacity = 1000, seen.max-age = 2h }
                news { on-lag = wait }
              }
            }
            """;
        var prices = FloodSettingsReader.Read(Root(hocon), "prices");
        Assert.Equal((1000, 9, TimeSpan.FromHours(2)), (prices.Capacity, prices.MaxPeers, prices.SeenMaxAge));
        Assert.Equal(new FloodSettings().SeenMaxCount, prices.SeenMaxCount);
        var news = FloodSettingsReader.Read(Root(hocon), "news");
        Assert.Equal((7, 9), (news.Capacity, news.MaxPeers));
        Assert.Equal(7, FloodSettingsReader.Read(Root(hocon), "unmentioned").Capacity);
        Assert.Equal(7, FloodSettingsReader.Read(Root(hocon), Flood.DefaultName).Capacity);
    }

    [Fact]
    public void Invalid_setting_of_a_named_instance_is_reported_with_its_full_HOCON_path() =>
        AssertConfigurationError(
            () => FloodSettingsReader.Read(Root("flood.instances.prices.capacity = many"), "prices"),
            "flood.instances.prices.capacity", "many");

    [Theory]
    [InlineData(""), InlineData("a b"), InlineData("a/b"), InlineData("a.b"), InlineData("ünicode")]
    public void Flood_name_that_is_not_a_valid_actor_name_is_rejected(string name) =>
        AssertConfigurationError(() => FloodSettingsReader.Read(Root(""), name), $"'{name}'", "letters, digits");

    [Fact]
    public async Task Settings_changed_in_code_are_checked_when_the_flood_starts()
    {
        var system = ActorSystem.Create("settings");
        (Func<FloodSettings, FloodSettings> Change, string Key)[] wrong =
        [
            (s => s with { Capacity = -1 }, "flood.capacity"),
            (s => s with { MaxFrame = 100_000 }, "flood.max-frame"),
            (s => s with { Window = 1000 }, "flood.window"),
            (s => s with { PeerTimeout = Timeout.InfiniteTimeSpan }, "flood.peer-timeout"),
            (s => s with { NodeName = new string('n', 257) }, "flood.node-name"),
            (s => s with { NodeName = "two\nlines" }, "flood.node-name"),
            (s => s with { OnLag = (LagPolicy)9 }, "flood.on-lag"),
            (s => s with { MessageId = (MessageIdMode)9 }, "flood.message-id"),
            (s => s with { ContentHash = (ContentHash)9 }, "flood.content-hash"),
            (s => s with { RedialMax = TimeSpan.FromMilliseconds(50) }, "flood.redial.max"),
            (s => s with { NodeName = null! }, "flood.node-name is null"),
            (s => s with { Peers = null! }, "flood.peers is null"),
            (s => s with { ListenerDispatcher = "no.such.dispatcher" }, "flood.listener.dispatcher"),
            (s => s with { ListenerDispatcher = "" }, "flood.listener.dispatcher"),
        ];
        foreach (var (change, key) in wrong)
            AssertConfigurationError(() => Flood.Start(system, configure: change), key);
        // The failed starts must not have left any state behind.
        Assert.NotNull(Flood.Start(system, configure: s => s with { Capacity = 5 }));
        Assert.Throws<InvalidOperationException>(() => Flood.Start(system));
        await system.Terminate();
    }

    [Fact]
    public async Task Unknown_key_fails_the_start_with_a_one_line_error()
    {
        var system = ActorSystem.Create("settings", ConfigurationFactory.ParseString("flood.capactiy = 5"));
        AssertConfigurationError(() => Flood.Get(system), "flood.capactiy is not a setting");
        await system.Terminate();
    }

    internal static void AssertConfigurationError(Action act, params string[] parts)
    {
        var message = Assert.Throws<FloodConfigurationException>(act).Message;
        Assert.All(parts, part => Assert.Contains(part, message, StringComparison.Ordinal));
        Assert.DoesNotContain('\n', message);
    }

    internal static Config Root(string hocon) =>
        ConfigurationFactory.ParseString(hocon).WithFallback(FloodExtension.DefaultConfig());

    private static FloodSettings Read(string hocon)
    {
        var settings = FloodSettingsReader.Read(Root(hocon), Flood.DefaultName);
        settings.Validate();
        if (hocon.Contains("instances.prices")) FloodSettingsReader.Read(Root(hocon), "prices");
        return settings;
    }
}
