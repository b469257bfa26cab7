using FloodActors.Streams.Tests.Streams;

namespace FloodActors.Streams.Tests.Sockets;

/// <summary>Runs JSON peers with Akka's check that every message is serializable.</summary>
public sealed class SerializeMessagesTests
{
    private const string Hocon = "akka.actor.serialize-messages = on";

    [Fact]
    public async Task Json_peers_connect_exchange_messages_and_stop()
    {
        await using var server = RecordingNode.Start("server", Hocon);
        await using var client = RecordingNode.Start("client", Hocon);
        var listener = await server.Flood.ListenJsonAsync("127.0.0.1:0").WaitAsync(Eventually.DefaultTimeout);
        var connector = client.Flood.ConnectJson($"{listener.LocalEndPoint}");
        await connector.Connected.WaitAsync(Eventually.DefaultTimeout);

        await client.Flood.AppendAsync("up");
        await Eventually.Holds(() => server.Received.Contains("up"), "the server has the message");
        await server.Flood.AppendAsync("down");
        await Eventually.Holds(() => client.Received.Contains("down"), "the client has the message");

        await Task.WhenAll(listener.StopAsync(), connector.StopAsync()).WaitAsync(Eventually.DefaultTimeout);
    }
}
