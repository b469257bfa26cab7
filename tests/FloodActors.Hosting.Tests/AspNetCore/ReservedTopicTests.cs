using System.Net;
using System.Net.Http.Json;
using Akka.Hosting;
using FloodActors.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

public sealed class ReservedTopicTests
{
    [Fact]
    public async Task Http_API_refuses_to_write_or_remove_in_reserved_topics()
    {
        await using var app = Build();
        app.MapFlood("/flood");
        await app.StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };
        object[] bodies =
        [
            new { topic = "$flood.anything", text = "x" },
            new { topic = "$flood.shared", json = new { name = "x" } },
            new { topic = "$flood.nodes", key = "node", removed = true },
        ];
        foreach (var body in bodies)
        {
            using var response = await http.PostAsJsonAsync("flood/api/messages", body);
            Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
            Assert.Contains("are reserved", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }
        await app.StopAsync();
    }

    [Fact]
    public async Task Hosted_node_advertises_itself_when_another_node_lists_the_nodes()
    {
        await using var producer = Build("producer");
        await using var consumer = Build("consumer");
        await Task.WhenAll(producer.StartAsync(), consumer.StartAsync());
        var flood = consumer.Services.GetRequiredService<Flood>();
        await flood.ConnectAsync(producer.Services.GetRequiredService<Flood>().Actor);

        await Eventually.HoldsAsync(
            async () => (await flood.NodesAsync()).Any(node => node.Name == "producer"), "the producer is listed");
        await Task.WhenAll(producer.StopAsync(), consumer.StopAsync());
    }

    private static WebApplication Build(string name = "node")
    {
        var builder = WebApplication.CreateBuilder(new WebApplicationOptions { EnvironmentName = "Development" })
            .OnLoopback();
        builder.Services.AddAkka("hosted", akka => akka
            .AddHocon(TestHostHelpers.Remote, HoconAddMode.Prepend)
            .WithFlood(flood => flood.Configure = settings => settings with { NodeName = name }));
        builder.Services.AddFlood();
        return builder.Build();
    }
}
