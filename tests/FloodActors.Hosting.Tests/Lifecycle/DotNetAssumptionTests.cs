using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace FloodActors.Hosting.Tests;

/// <summary>Fails if .NET changes an internal detail without which the hosting package degrades silently.</summary>
public sealed class DotNetAssumptionTests
{
    [Fact]
    public void Configuration_section_leads_to_its_providers()
    {
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection([new("First", "1")]).AddInMemoryCollection([new("Second", "2")]).Build();

        Assert.Equal([0, 1], configuration.GetChildren().Select(new ConfigurationPrecedence().RankOf));
    }

    [Fact]
    public void Section_of_the_host_and_no_other_is_recognized_without_reflection()
    {
        var builder = CreateWebBuilder();
        var section = builder.Configuration.GetSection("Flood");
        builder.Configuration.AddInMemoryCollection([new("Flood:Port", "0")]);
        using var app = builder.Build();
        var precedence = new ConfigurationPrecedence(
            app.Services.GetRequiredService<IOptions<FloodHostingOptions>>().Value.HostConfiguration);

        Assert.Same(builder.Configuration, precedence.KnownRootOf(section));
        Assert.Null(precedence.KnownRootOf(TestHostHelpers.Configuration(("Flood:Port", "0")).GetSection("Flood")));
    }

    [Fact]
    public void Web_server_is_found_by_name_and_is_registered_last()
    {
        var builder = CreateWebBuilder();
        using var app = builder.Build();

        Assert.Same(
            builder.Services.Last(service => service.ServiceType == typeof(IHostedService)),
            Assert.Single(builder.Services, OrderedHostedService.IsWebServer));
    }

    [Fact]
    public void Every_builder_creates_its_host_with_a_factory_that_can_be_replaced()
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        AddNode(builder.Services);
        using var host = builder.Build();
        using var classicHost = new HostBuilder().ConfigureServices(AddNode).Build();
        using var app = CreateWebBuilder().Build();

        Assert.IsType<HandlerStoppingHost>(host);
        Assert.IsType<HandlerStoppingHost>(classicHost);
        Assert.IsType<HandlerStoppingHost>(app.Services.GetRequiredService<IHost>());
    }

    private static void AddNode(IServiceCollection services) => services.AddFloodNode(TestHostHelpers.Configuration());

    private static WebApplicationBuilder CreateWebBuilder()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore();
        AddNode(builder.Services);
        return builder;
    }
}
