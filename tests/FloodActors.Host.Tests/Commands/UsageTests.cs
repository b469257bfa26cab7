namespace FloodActors.Host.Tests;

[Trait("Tier", "Integration")]
public sealed class UsageTests
{
    private const string Tls = "akka.remote.dot-netty.tcp.enable-ssl = on, akka.remote.dot-netty.tcp.ssl { ";

    [Theory]
    [InlineData("--bogus", "'--bogus' is not an option of flood run")]
    [InlineData("jump", "'jump' is not a verb of flood")]
    [InlineData("--port 65536", "--port 65536: it must be a whole number from 0 to 65535")]
    [InlineData("--peer somewhere", "'somewhere' is not the address of a node")]
    [InlineData("--peer host:0", "'host:0' is not the address of a node")]
    [InlineData("--capacity none", "--capacity none: it must be a whole number")]
    [InlineData("--config /no/such.conf", "there is no such file")]
    [InlineData("--hostname not_a_host!", "is neither a host name nor an address")]
    [InlineData("--hostname 203.0.113.7", "cannot listen on 203.0.113.7:0: it is not an address of this machine")]
    [InlineData("send TEXT", "'--peer' is required")]
    [InlineData("send --peer 127.0.0.1:1", "argument")]
    [InlineData("demo --topology heap", "--topology heap: it must be one of")]
    [InlineData("demo --nodes 0", "--nodes 0: it must be a whole number from 1 to 64")]
    public async Task Invalid_usage_prints_one_line_and_exits_with_2(string arguments, string expected) =>
        await AssertUsageError(expected, arguments.Split(' '));

    [Theory]
    [InlineData("flood.capacty = 5", "flood.capacty is not a setting of FloodActors")]
    [InlineData("flood.capacity = many", "flood.capacity = many is wrong: it must be a whole number")]
    [InlineData(
        "flood.store = a.db", "flood.store = a.db is wrong: it must be a section, as in flood.store { path = ... }")]
    [InlineData("flood.capacity = 0", "flood.capacity = 0 is out of range: it must be 1 to 10000000")]
    [InlineData("flood.peer-timeout = 1ms", "flood.peer-timeout = 1ms is out of range: it must be 1s to 10m")]
    [InlineData("flood.peers = [nowhere]", "flood.peers: 'nowhere' is not the address of a node")]
    [InlineData("flod { capacity = 5 }", "unknown section 'flod'")]
    [InlineData("flood { capacity = 5", "is not HOCON")]
    [InlineData("akka.actor.provider = local", "akka.actor.provider must be remote or cluster")]
    [InlineData("akka { actor.provider = cluster, cluster.seed-nodes = [\"akka.ssl.tcp://flood@a:1\"] }",
        "akka.cluster.seed-nodes: 'akka.ssl.tcp://flood@a:1' cannot be joined: the address of a seed begins with "
        + "akka.tcp")]
    [InlineData("akka.remote.dot-netty.tcp.port = many", "many")]
    [InlineData("flood.peers = [${?NOWHERE}", "is not HOCON")]
    [InlineData("flood.name = ${NOWHERE}", "line 1: ${NOWHERE} is neither a setting of this file nor an environment")]
    [InlineData(Tls + "certificate.path = \"/no/such.pfx\" }",
        "ssl.certificate.path = /no/such.pfx: there is no such file")]
    [InlineData(Tls + "certificate.path = \"hocon/tls.conf\" }",
        "(.pfx), or akka.remote.dot-netty.tcp.ssl.certificate.password")]
    [InlineData("flood.tls.password = c2VjcmV0==", "'***' is inside the value of flood.tls.password")]
    [InlineData("flood.tls.password = open@sesame", "Quote values with special characters")]
    [InlineData(Tls + "x = 1 }", "akka.remote.dot-netty.tcp.ssl.certificate.path is not set")]
    public async Task Invalid_key_or_value_prints_one_line_and_exits_with_2(string hocon, string expected)
    {
        using var file = new TempConfigFile(hocon);
        await AssertUsageError(expected, "--config", file.Path);
    }

    [Fact]
    public async Task Port_in_use_prints_one_line_and_exits_with_2()
    {
        await using var a = await NodeProcess.Start("a");
        var port = a.Address.Split(':')[1];
        await AssertUsageError($"cannot listen on 127.0.0.1:{port}: the port is in use", "--port", port);
    }

    [Fact]
    public async Task Empty_name_prints_one_line_and_exits_with_2() =>
        await AssertUsageError("--name is empty", "--name", "");

    private static async Task AssertUsageError(string expected, params string[] arguments)
    {
        var (exitCode, output, error) = await CliProcessRunner.Run(arguments);
        Assert.Equal((2, ""), (exitCode, output));
        var line = Assert.Single(error.TrimEnd().Split('\n'));
        Assert.StartsWith("flood: ", line, StringComparison.Ordinal);
        Assert.Contains(expected, line, StringComparison.Ordinal);
    }
}
