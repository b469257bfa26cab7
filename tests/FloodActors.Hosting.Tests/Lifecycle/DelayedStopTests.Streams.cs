using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Recorder = FloodActors.Hosting.Tests.RestartTests.Recorder;

namespace FloodActors.Hosting.Tests;

/// <content>Responses that are still being written when services stop concurrently.</content>
public sealed partial class DelayedStopTests
{
    private readonly TaskCompletionSource _serviceStopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _requestBegun = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory]
    [InlineData(false, ""), InlineData(true, "")]
    [InlineData(false, "text/event-stream"), InlineData(true, "text/event-stream")]
    public async Task Later_service_ends_an_open_stream_after_the_other_requests_and_the_durable_handlers(
        bool hasDelay, string type)
    {
        using var host = await StartStreamingHostAsync(isAfterServer: true, hasDelay);
        using var stream = new StreamReader(await _http.GetStreamAsync($"/open?type={type}"));
        var request = _http.GetStringAsync("/slow");
        await _requestBegun.Task;

        await host.StopAsync().WaitAsync(Eventually.DefaultTimeout);

        Assert.Equal(("handled", "ended"), (await request, await stream.ReadToEndAsync()));
        Assert.False(_wasSubscribedWhenServicesStopped);
        Assert.DoesNotContain(_log.Warnings, line => line.Contains("requests", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true, false, "application/json"), InlineData(false, false, "text/event-stream")]
    [InlineData(false, true, "text/event-stream"), InlineData(false, false, "")]
    public async Task Any_other_started_response_still_reaches_the_durable_handler(
        bool isAfterServer, bool hasDelay, string type)
    {
        using var host = await StartStreamingHostAsync(isAfterServer, hasDelay);
        using var response = new StreamReader(await _http.GetStreamAsync($"/slow?type={type}"));

        await host.StopAsync();

        Assert.Equal("handled", await response.ReadToEndAsync());
    }

    private async Task<IHost> StartStreamingHostAsync(bool isAfterServer, bool hasDelay)
    {
        var builder = new HostBuilder();
        if (!isAfterServer) builder.ConfigureServices(AddServices);
        builder.ConfigureWebHost(
            web => web.UseKestrelCore().UseUrls("http://127.0.0.1:0").Configure(app => app.Run(StreamAsync)));
        if (isAfterServer) builder.ConfigureServices(AddServices);
        var host = await builder.StartAsync();
        _http.BaseAddress = new(host.Services.GetRequiredService<IServer>().Features
            .GetRequiredFeature<IServerAddressesFeature>().Addresses.Single());
        _delay.End.SetResult();
        return host;

        void AddServices(IServiceCollection services)
        {
            AddNode(services, isConcurrent: true).AddStep(stop: async _ => _serviceStopped.SetResult())
                .Configure<HostOptions>(options => options.ShutdownTimeout = Timeout.InfiniteTimeSpan);
            if (hasDelay) services.AddSingleton<IHostedService>(_delay);
        }
    }

    private async Task StreamAsync(HttpContext context)
    {
        var (response, services) = (context.Response, context.RequestServices);
        if ((response.ContentType = context.Request.Query["type"]) is not null) await response.Body.FlushAsync();
        if (context.Request.Path == "/open")
        {
            await _serviceStopped.Task;
            await response.WriteAsync("ended");
            return;
        }
        _requestBegun.SetResult();
        await Eventually.HoldsAsync(
            async () => !await RequestShutdownTests.IsListeningAsync($"{_http.BaseAddress}"), "the server is stopping");
        await Task.Delay(500); // outlasts the first checks for streams
        await response.WriteAsync(
            await HandleAsync(1, services.GetRequiredService<Flood>(), services.GetRequiredService<Recorder>()));
    }
}
