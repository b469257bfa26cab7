namespace FloodActors.Host.Tests.Configuration;

/// <summary>Invalid addresses and limits fail startup with a one-line error that names the setting to change.</summary>
[Trait("Tier", "Integration")]
public sealed class AddressSettingsTests
{
    private static readonly string Container = Path.Combine(AppContext.BaseDirectory, "hocon", "container.conf");

    [Theory]
    [InlineData("http://node-1", "write node-1.")]
    [InlineData("node-1:4053", "write node-1. The port is given with akka.remote.dot-netty.tcp.port.")]
    [InlineData("http://node-1:4053/", "write node-1. The port is given with akka.remote.dot-netty.tcp.port.")]
    [InlineData("node 1", "write something like node-1 or 10.0.0.7.")]
    public async Task Invalid_host_error_names_the_environment_variable(string host, string expected)
    {
        var (exitCode, _, error) = await CliProcessRunner.RunWith(
            "", new() { ["FLOOD_HOST"] = host }, "--config", Container, "--port", "0");
        Assert.Equal(2, exitCode);
        Assert.StartsWith(
            $"flood: FLOOD_HOST = {host}, for akka.remote.dot-netty.tcp.public-hostname, ", error,
            StringComparison.Ordinal);
        Assert.Contains(expected, error, StringComparison.Ordinal);
        Assert.Single(error.Split('\n', StringSplitOptions.RemoveEmptyEntries));
    }

    [Theory]
    [InlineData("akka.remote.dot-netty.tcp.public-port = 70000", "it must be a port from 0 to 65535.")]
    [InlineData("akka.remote.dot-netty.tcp.port = many", "it must be a port from 0 to 65535.")]
    [InlineData("akka.remote.dot-netty.tcp.flood.max-connections = many", "it must be a whole number")]
    [InlineData("akka.remote.dot-netty.tcp.flood.only-dialled = maybe", "it must be on or off.")]
    [InlineData("flood.mailbox.foreign-limit = many", "it must be a whole number.")]
    [InlineData("akka.remote.dot-netty.tcp.flood.max-conections = 5", "Did you mean max-connections?")]
    [InlineData("flood.mailbox.foreign-limt = 5", "Did you mean foreign-limit?")]
    public async Task Invalid_key_or_value_is_named_in_the_error(string setting, string expected)
    {
        using var file = new TempConfigFile(setting);
        var (exitCode, _, error) = await CliProcessRunner.Run("--config", file.Path);
        Assert.Equal(2, exitCode);
        Assert.StartsWith($"flood: {setting.Split(' ')[0]}", error, StringComparison.Ordinal);
        Assert.Contains(expected, error, StringComparison.Ordinal);
    }

    /// <summary>Kubernetes sets <c>FLOOD_PORT</c> in every pod if the namespace has a service named flood.</summary>
    [Fact]
    public async Task Kubernetes_service_variable_is_not_used_as_the_port()
    {
        await using var node = await NodeProcess.StartIn(
            AppContext.BaseDirectory,
            new()
            {
                ["FLOOD_HOST"] = "127.0.0.1",
                ["FLOOD_PORT"] = "tcp://10.0.0.1:4053",
                ["FLOOD_SERVICE_HOST"] = "10.0.0.1",
                ["FLOOD__CAPACITY"] = "7",
            },
            "--config", Container, "--port", "0");
        for (var i = 0; i < 9; i++) await node.Type($"m{i}");
        await node.Until("all messages have arrived", () => node.Count("appended") == 9);
        // A .NET-style variable such as FLOOD__CAPACITY is also applied as a setting.
        Assert.Equal(7, (await node.Ask("/data", "data")).GetProperty("messages").GetArrayLength());
    }

    [Fact]
    public async Task Empty_variable_that_erases_a_value_of_the_file_logs_a_warning()
    {
        using var file = new TempConfigFile("""flood { label = blue, topics = ["a: keys = 1"], peers = [] }""");
        await using var node = await NodeProcess.StartIn(
            AppContext.BaseDirectory, new() { ["FLOOD__LABEL"] = "", ["FLOOD__TOPICS"] = "", ["FLOOD__PEERS"] = "" },
            "--config", file.Path);
        await Eventually.Holds(() => node.Errors.Contains("erases flood.topics"), "the last warning is printed");
        Assert.Contains("erases flood.label", node.Errors, StringComparison.Ordinal);
        Assert.DoesNotContain("flood.peers", node.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("flood.store.keep-for = \"24:00:00\"", "is read as 24 days (TimeSpan format): write 24d, or 24h")]
    [InlineData("flood.store.path = none", "the store is disabled. Leave the path empty to disable it explicitly")]
    public async Task Ambiguous_setting_value_logs_a_warning_that_says_how_it_was_interpreted(
        string setting, string expected)
    {
        using var file = new TempConfigFile(setting);
        await using var node = await NodeProcess.StartWith("--config", file.Path);
        Assert.Contains(expected, node.Errors, StringComparison.Ordinal);
        Assert.Equal(0, node.Count("store"));
    }
}
