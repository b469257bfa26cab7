using FloodActors.AspNetCore;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;

namespace FloodActors.Hosting.Tests;

/// <summary>The dashboard's routes leave the application's routes working, and the other way round.</summary>
public sealed class RoutePrecedenceTests
{
    [Theory]
    [InlineData("/", "/api/history"), InlineData("/flood/", "/{**rest}"), InlineData("/ops/", "/{**rest}", true)]
    [InlineData("/", "/api/history", true), InlineData("~/", "/api/history")]
    public async Task Application_and_dashboard_both_answer(string dashboard, string route, bool isGroup = false)
    {
        var builder = WebApplication.CreateSlimBuilder().OnLoopback();
        builder.Services.AddFloodNode(new ConfigurationBuilder().AddCommandLine(["Isolated=true"]).Build());
        await using var app = builder.Build();
        app.MapGet(route, () => "application");
        (isGroup ? app.MapGroup(dashboard).MapFlood("/") : app.MapFlood(dashboard)).AllowAnonymous();
        await app.StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };

        Assert.Equal("application", await http.GetStringAsync("/api/history"));
        Assert.Contains("\"maps\"", await http.GetStringAsync($"{dashboard.TrimStart('~')}api/maps"));
        await app.StopAsync();
    }
}
