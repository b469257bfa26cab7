using FloodActors.SignalR;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Deployments;

/// <summary>Connects one client to each server's hub. The client receives orders, and broadcasts its own.</summary>
internal static class SignalRGateway
{
    public static async Task OpenAsync(
        GatewayClient client, Func<ISignalRServerBuilder, Action<FloodSignalROptions>?, ISignalRServerBuilder> scaleOut)
    {
        var builder = client.CreateWebBuilder();
        scaleOut(builder.Services.AddSignalR(), null);
        var server = builder.Build();
        server.MapHub<OrderHub>("/orders");
        await server.StartAsync();

        var connection = new HubConnectionBuilder().WithUrl($"{server.Urls.Single()}/orders", options =>
        {
            (options.Transports, options.SkipNegotiation) = (HttpTransportType.WebSockets, true);
            options.WebSocketConfiguration = socket => socket.Proxy = null;
        }).Build();
        connection.On(Order.Topic, (string json) => client.Receiver.OnJson(json));
        connection.Closed += error => client.WatchAsync(error is null ? Task.CompletedTask : Task.FromException(error));
        await connection.StartAsync();
        // The hub registers a connection after the handshake, but before the connection's first call.
        await connection.InvokeAsync(nameof(OrderHub.GetId));

        client.Send = one => connection.InvokeAsync(nameof(OrderHub.Broadcast), one.Json);
        client.BeforeHostStops = async () =>
        {
            await connection.DisposeAsync();
            await server.StopAsync();
        };
        client.AfterHostStops = () => server.DisposeAsync().AsTask();
    }

    private sealed class OrderHub : Hub
    {
        public string GetId() => Context.ConnectionId;

        public Task Broadcast(string json) => Clients.All.SendAsync(Order.Topic, json);
    }
}
