using Microsoft.Extensions.Logging;

namespace FloodActors.SignalR.Tests;

public sealed class EarlyStopTests
{
    [Theory, InlineData(false), InlineData(true)]
    public async Task Backplane_that_is_still_starting_when_its_node_leaves_logs_no_error(bool hasLeft)
    {
        await using var server = await ChatServer.StartAsync(new());
        var leave = server.Flood.LeaveAsync();
        if (hasLeft) await leave;

        using var backplane = new HubBackplane(server.Flood, "late", server.Get<ILogger<EarlyStopTests>>());

        await Task.WhenAny(backplane.Ready).WaitAsync(Eventually.DefaultTimeout);
        await leave;
        Assert.False(server.HasWarned("does not receive"), $"{backplane.Ready.Exception}");
    }
}
