namespace FloodActors.Host.Tests.Messaging;

/// <summary>Tests that enlarging the log for the input of <c>flood send</c> keeps the limits of its size.</summary>
[Collection(ExclusiveCollection.Name)]
public sealed class SendCapacityTests : LocalApplicationTestBase
{
    [Theory]
    [InlineData("0"), InlineData("1KiB"), InlineData("2TiB")]
    public async Task Invalid_capacity_is_a_usage_error(string size)
    {
        var error = await Assert.ThrowsAsync<HostException>(() => SendWithCapacity(size));

        Assert.Equal(ExitCodes.Usage, error.ExitCode);
        Assert.Contains("flood.capacity-bytes", error.Message);
    }

    [Fact]
    public async Task Largest_capacity_is_accepted()
    {
        await SendWithCapacity("1TiB");
        Assert.Equal(["hello"], await Shop.Data());
    }

    private async Task SendWithCapacity(string size)
    {
        var (config, lines) = (Path.Combine(Cli.Folder, "send.conf"), Path.Combine(Cli.Folder, "lines.txt"));
        await File.WriteAllTextAsync(config, $"flood.capacity-bytes = {size}");
        await File.WriteAllLinesAsync(lines, ["hello"]);
        await Send("--config", config, "--peer", Shop.Address.Split('@')[1], "--file", lines);
    }
}
