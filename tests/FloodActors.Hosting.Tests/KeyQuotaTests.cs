using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests maps on hosted nodes whose key tables together exceed the quota.</summary>
public sealed class KeyQuotaTests
{
    [Fact]
    public async Task Overflowed_maps_log_the_first_refusal_and_converge_once_there_is_room()
    {
        LogCollector[] logs = [new(), new()];
        using IHost one = await StartAsync(logs[0]), other = await StartAsync(logs[1]);
        Flood[] floods = [one.Services.GetRequiredService<Flood>(), other.Services.GetRequiredService<Flood>()];
        var maps = await Task.WhenAll(floods.Select(flood => flood.MapAsync<int>("numbers")));
        for (var i = 0; i < 120; i++) await maps[i % 2].SetAsync($"{i}", i);

        await floods[1].ConnectAsync(TestHostHelpers.AddressOf(one));
        await Eventually.Holds(
            () => maps.All(map => map.Count == 100) && logs.All(log => Refusals(log).Count > 0),
            "both tables are full");
        for (var i = 0; i < 80; i++) await maps[i % 2].RemoveAsync($"{i}");

        await Eventually.Holds(
            () => maps.All(map => map.Values.Order().SequenceEqual(Enumerable.Range(80, 40))), "the maps converge");
        Assert.All(
            logs, log => Assert.Contains("keys.max-count", Assert.Single(Refusals(log)), StringComparison.Ordinal));
        await Task.WhenAll(one.StopAsync(), other.StopAsync());
    }

    private static async Task<IHost> StartAsync(LogCollector log)
    {
        var builder = TestHostBuilder.Create(log);
        builder.Services.AddFloodNode(TestHostHelpers.Configuration(("Keys:MaxCount", "100")));
        return await builder.BuildAndStartAsync();
    }

    private static IReadOnlyList<string> Refusals(LogCollector log) => log.With("Refused a keyed value");
}
