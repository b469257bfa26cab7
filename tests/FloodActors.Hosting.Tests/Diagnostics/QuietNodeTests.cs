using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests when <c>AddFloodNode</c> applies the Akka settings for low idle CPU use.</summary>
public sealed class QuietNodeTests
{
    [Theory]
    [InlineData(false, null, true), InlineData(false, false, false)]
    [InlineData(true, null, false), InlineData(true, true, true)]
    public async Task Node_is_quiet_unless_the_application_configures_Akka_or_sets_the_option(
        bool configuresAkka, bool? quiet, bool isQuiet)
    {
        var builder = TestHostBuilder.Create();
        builder.Services.AddFloodNode(
            builder.Configuration.GetSection("Flood"), options => options.Quiet = quiet ?? options.Quiet,
            configuresAkka ? _ => { } : null);
        using var host = await builder.BuildAndStartAsync();

        var scheduler = host.Services.GetRequiredService<ActorSystem>().Scheduler;
        Assert.Equal(isQuiet, scheduler is not HashedWheelTimerScheduler);
        await host.StopAsync();
    }
}
