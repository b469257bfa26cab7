using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

public sealed class ListenFailureTests
{
    [Theory]
    [InlineData("Flood:Port"), InlineData("akka.remote.dot-netty.tcp.port")]
    public async Task Port_in_use_throws_one_exception_that_names_the_port_and_its_setting(string setting)
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var port = ((IPEndPoint)other.LocalEndpoint).Port;
        var builder = TestHostBuilder.Create();
        builder.Configuration["Flood:Port"] = $"{port}";
        builder.Services.AddLogging().AddFloodNode(builder.Configuration.GetSection("Flood"));
        using var host = setting == "Flood:Port" ? builder.Build()
            : TestHostHelpers.Build($"{TestHostHelpers.Remote}\n{setting} = {port}", akka => akka.WithFlood());

        var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => host.StartAsync());

        Assert.StartsWith($"Cannot listen on 127.0.0.1:{port}: the port is in use.", error.Message);
        Assert.EndsWith($"change {setting}.", error.Message);
        var cause = Assert.IsType<SocketException>(error.InnerException);
        Assert.Equal((SocketError.AddressAlreadyInUse, null), (cause.SocketErrorCode, cause.StackTrace));
    }
}
