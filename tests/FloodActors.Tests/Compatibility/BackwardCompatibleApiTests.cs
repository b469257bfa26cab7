using System.Reflection;
using Akka.Configuration;
using Akka.TestKit.Xunit2;

namespace FloodActors.Tests;

/// <summary>Compatibility with programs, libraries and configuration files written for earlier releases.</summary>
public sealed class BackwardCompatibleApiTests() : TestKit(ConfigurationFactory.ParseString("""
    akka.loglevel = WARNING
    akka.test.filter-leeway = 2m
    flood {
      announce-above = 0
      mailbox.mailbox-type = "FloodActors.Peers.FloodMailbox, FloodActors"
      dispatcher.executor = "FloodActors.Peers.HandOverExecutorConfigurator, FloodActors"
      listener-dispatcher.executor = "FloodActors.Peers.HandOverExecutorConfigurator, FloodActors"
    }
    """))
{
    [Fact]
    public async Task Flood_starts_with_an_old_reference_conf_and_warns_about_the_ignored_setting()
    {
        Flood? flood = null;
        await EventFilter.Warning(contains: "flood.announce-above has no effect")
            .ExpectOneAsync(() =>
            {
                flood = Flood.Start(Sys);
                return Task.CompletedTask;
            });
        await flood!.AppendAsync("hello");
        Assert.Equal("hello", (await flood.DataAsync()).Messages.Single().AsText());
    }

    /// <summary>The main check is that calls written as <c>AppendAsync(x, default)</c> still compile.</summary>
    [Fact]
    public async Task Append_with_a_default_literal_argument_resolves_to_the_same_overload_as_before()
    {
        var flood = Flood.Start(Sys);
        // This overload waits for durability, so a node without a store rejects the append.
        Assert.IsType<Rejected>(await flood.AppendAsync("hello", default));
        Assert.IsType<Appended>(await flood.Topic("words", FloodCodec.Text).AppendAsync("hello", default));
    }

    [Fact]
    public void Message_and_event_types_are_forwarded_from_their_original_assembly()
    {
        var found = typeof(Flood).Assembly.GetForwardedTypes();
        Assert.Equal(39, found.Length);
        Assert.Contains(typeof(FloodMessage), found);
        Assert.Contains(typeof(FloodSettings), found);
    }

    [Fact]
    public async Task Old_FlushAsync_and_LeaveAsync_overloads_that_return_a_plain_Task_still_exist()
    {
        var flood = Flood.Start(Sys);
        await Call(nameof(Flood.FlushAsync), default(CancellationToken));
        await Call(nameof(Flood.LeaveAsync));
        Assert.True(flood.Completion.IsCompleted);

        // A compiled call binds to the return type as well as the name.
        Task Call(string name, params object[] arguments) =>
            typeof(Flood).BaseType!.GetMethods(BindingFlags.Public | BindingFlags.Instance)
                .Single(method => method.Name == name && method.ReturnType == typeof(Task))
                .Invoke(flood, arguments) as Task ?? throw new InvalidOperationException($"{name} returns nothing.");
    }

    [Fact]
    public void Event_records_can_be_constructed_and_deconstructed_without_fields_added_in_later_releases()
    {
        var id = default(MessageId);
        Assert.True(new MessageRefused("a", id, "why") is { Count: 1 } and ("a", _, "why"));
        Assert.True(new MessageNotSent("a", id, "why") is { Count: 1 } and ("a", _, "why"));
        var rejection = new FloodRejection(RejectReason.Busy, "busy");
        Assert.True(new MessageRejected(rejection) is { Count: 1 } and MessageRejected(var same) && same == rejection);
        Assert.True(new PeerUnreachable("a:1") is { Hint: null } and PeerUnreachable("a:1"));
    }

    [Fact]
    public async Task Stats_have_value_equality_and_a_readable_ToString()
    {
        var flood = Flood.Start(Sys);
        var (before, same) = (await flood.StatsAsync(), await flood.StatsAsync());
        Assert.Equal(before, same);
        Assert.True(before == same);
        Assert.Equal(before.GetHashCode(), same.GetHashCode());
        await flood.AppendAsync("hello");
        var after = await flood.StatsAsync();
        Assert.True(before != after);
        Assert.StartsWith("FloodStats { Appended = 1, ", after.ToString(), StringComparison.Ordinal);
        Assert.Contains(", LogCount = 1, ", after.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Max_peers_setting_is_raised_when_more_peer_addresses_are_configured()
    {
        string[] peers = [$"127.0.0.1:{FreePort.Next()}", $"127.0.0.1:{FreePort.Next()}"];
        await using var node = TestNode.Start("node", configure: s => s with { MaxPeers = 1, Peers = peers });
        Assert.Equal(2, node.Flood.Settings.MaxPeers);
    }

    [Fact]
    public void Raising_max_message_size_also_raises_the_defaults_of_newer_limits()
    {
        var settings = new FloodSettings
        {
            MaxMessageSize = 100 << 20, CapacityBytes = 200 << 20, MaxLag = 200 << 20, AppendQueueBytes = 200 << 20,
        };
        settings.Validate();
        Assert.Equal((100 << 20, 100 << 20), (settings.KeysMaxBytes, settings.ReassemblyBytes));
        SettingsTests.AssertConfigurationError(
            (settings with { KeysMaxBytes = 50 << 20 }).Validate, "flood.keys.max-bytes");
    }
}
