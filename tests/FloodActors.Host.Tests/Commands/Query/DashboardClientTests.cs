using System.Net;
using FloodActors.Host.Commands;
using FloodActors.Hosting.Admin;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Host.Tests.Queries;

public sealed class DashboardClientTests
{
    [Fact]
    public async Task Dashboard_client_says_why_it_refuses_a_certificate()
    {
        using var folder = new TempFolder();
        var certificate = folder.PathOf("server.pfx");
        TestCertificate.Write(certificate, "server");
        var builder = WebApplication.CreateSlimBuilder().OnLoopback();
        builder.WebHost.ConfigureKestrel(
            server => server.Listen(IPAddress.Loopback, 0, endpoint => endpoint.UseHttps(certificate, "secret")));
        await using var app = builder.Build();
        await app.StartAsync();

        var client = await NodeClient.FindAsync(app.Urls.Single());
        var error = await Assert.ThrowsAsync<HostException>(() => client.QueryAsync<PeersJson>(OperatorQueries.Peers));

        Assert.Contains("the TLS handshake failed: The remote certificate is invalid", error.Message);
    }

    [Fact]
    public async Task Dashboard_client_explains_non_API_responses_and_follows_a_redirect_to_a_moved_dashboard()
    {
        var builder = WebApplication.CreateSlimBuilder().OnLoopback();
        builder.Services.AddAuthorization().AddAuthentication().AddCookie();
        await using var app = builder.Build();
        app.MapGet("/cookie/api/peers", Respond("{}")).RequireAuthorization();
        app.MapGet("/Account/Login", Respond("<html>"));
        app.MapGet("/page/api/peers", Respond("<html>"));
        app.MapGet("/array/api/peers", Respond("[]"));
        app.MapGet("/object/api/peers", Respond("{}"));
        app.MapGet("/new/api/peers", Respond("{\"peers\":[]}"));
        app.MapGet("/old/api/peers", context => Results.Redirect("/new/api/peers").ExecuteAsync(context));
        await app.StartAsync();
        var url = app.Urls.Single();

        Assert.Contains($"redirects to {url}/Account/Login, which looks like a login page", await ErrorOf("cookie"));
        Assert.Contains("it is not a node's dashboard URL", await ErrorOf("page"));
        Assert.Contains("it is not a node's dashboard URL", await ErrorOf("array"));
        Assert.Contains("it is not a node's dashboard URL", await ErrorOf("object"));
        Assert.Empty((await Query("old")).Value.Peers);

        async Task<NodeAnswer<PeersJson>> Query(string path) =>
            await (await NodeClient.FindAsync($"{url}/{path}")).QueryAsync<PeersJson>(OperatorQueries.Peers);

        async Task<string> ErrorOf(string path) => (await Assert.ThrowsAsync<HostException>(() => Query(path))).Message;

        static RequestDelegate Respond(string text) => context => context.Response.WriteAsync(text);
    }
}
