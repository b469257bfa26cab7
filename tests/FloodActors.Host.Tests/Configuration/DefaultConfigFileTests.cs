namespace FloodActors.Host.Tests.Configuration;

/// <summary>Tests the configuration file that is used without <c>--config</c>.</summary>
[Trait("Tier", "Integration")]
public sealed class DefaultConfigFileTests
{
    [Fact]
    public async Task User_configuration_file_is_used_and_reported_unless_the_config_option_is_given()
    {
        using var home = new TempFolder();
        var file = Path.Combine(Directory.CreateDirectory(home.PathOf("flood")).FullName, "flood.conf");
        await File.WriteAllTextAsync(file, "flood.capacity = none");
        var own = new Dictionary<string, string> { ["XDG_CONFIG_HOME"] = home.Path };
        var (exitCode, _, error) = await CliProcessRunner.RunWith("", own);
        Assert.Equal(2, exitCode);
        Assert.Contains($"* using settings from {file};", error, StringComparison.Ordinal);
        Assert.Contains("flood.capacity = none is wrong", error, StringComparison.Ordinal);

        (exitCode, var said, error) = await CliProcessRunner.RunWith(
            "/quit\n", own, "--config", "/dev/null", "--json");
        Assert.Equal((0, ""), (exitCode, error));
        Assert.Contains("listening", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Missing_home_directory_is_created_for_a_store_inside_it()
    {
        using var folder = new TempFolder();
        var home = folder.PathOf("home");
        using var file = new TempConfigFile("flood.store.path = \"~/flood.db\"");
        var (exitCode, said, _) = await CliProcessRunner.RunWith(
            "/quit\n", new Dictionary<string, string> { ["HOME"] = home }, "--config", file.Path, "--json");
        Assert.Equal(0, exitCode);
        Assert.Contains($"\"{home}/flood.db\"", said, StringComparison.Ordinal);
        Assert.True(File.Exists(Path.Combine(home, "flood.db")));
    }

    [Fact]
    public async Task Send_command_ignores_the_listen_port_in_the_default_configuration_file()
    {
        using var home = new TempFolder();
        await File.WriteAllTextAsync(
            Path.Combine(Directory.CreateDirectory(home.PathOf("flood")).FullName, "flood.conf"),
            "akka.remote.dot-netty.tcp { port = 4053, public-port = 4053 }");
        await using var node = await NodeProcess.Start("a");
        var (exitCode, _, error) = await CliProcessRunner.RunWith(
            "", new Dictionary<string, string> { ["XDG_CONFIG_HOME"] = home.Path }, "send", "--peer",
            node.Address, "--timeout", $"{TestTimeouts.Seconds}", "hello");
        Assert.True(exitCode == 0, error);
        await node.Until("the message has arrived", () => node.Count("message") == 1);
        Assert.DoesNotContain(":4053", node.Of("message").Single().Peer, StringComparison.Ordinal);
    }
}
