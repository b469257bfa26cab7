using System.Security.Authentication;
using Akka.Actor;
using FloodActors.Diagnostics;
using FloodActors.Remoting.Sockets;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests that a one-line report keeps the reason that an inner exception holds.</summary>
public sealed class ExceptionTextTests
{
    private const string Wrapper = "Authentication failed, see inner exception.";

    [Theory]
    [InlineData("Expired.", "Expired."), InlineData(Wrapper, Wrapper), InlineData("Expired.", Wrapper, "Expired.")]
    [InlineData("No handshake: Expired.", "No handshake.", Wrapper, "Expired.")]
    [InlineData("Cannot read (Reset).", "Cannot read (Reset).", "Reset.")]
    public void Text_has_each_reason_once(string expected, params string[] messages)
    {
        Exception? error = null;
        foreach (var message in Enumerable.Reverse(messages)) error = new IOException(message, error);
        Assert.Equal(expected, ExceptionText.WithCauses(error!));
    }

    [Fact]
    public async Task Transport_logs_why_a_certificate_was_refused_if_the_runtime_wraps_the_reason()
    {
        var log = new LogCollector();
        var builder = TestHostBuilder.Create(log);
        builder.Services.AddFloodNode(TestHostHelpers.Configuration());
        using var host = await builder.BuildAndStartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();

        new SocketLog(system.Log, isVerbose: false).ProtocolViolation(
            system.OwnAddress(), new AuthenticationException(Wrapper, new AuthenticationException("It has expired.")));

        Assert.Contains("ends: It has expired. Logged", await log.ExpectAsync("Logged once for a host"));
        await host.StopAsync();
    }
}
