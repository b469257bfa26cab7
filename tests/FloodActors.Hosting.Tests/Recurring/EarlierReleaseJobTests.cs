using System.Collections.Concurrent;
using FloodActors.Compatibility;
using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests a recurring job that an instance of the last release without overrides has too.</summary>
[Trait("Tier", "Integration")]
public sealed class EarlierReleaseJobTests : RecurringJobTest
{
    private const string Program = """
        using FloodActors;
        using FloodActors.Hosting;
        using Microsoft.Extensions.Hosting;

        var builder = Host.CreateApplicationBuilder(args);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"))
            .AddFloodRecurringJob<Report>(builder.Configuration["job"]!, "* * * * * *");
        builder.Build().Run();

        class Report : IFloodHandler<JobOccurrence>
        {
            public Task HandleAsync(MessageContext<JobOccurrence> context) => Console.Out.WriteLineAsync("run");
        }
        """;

    [ReleaseFact, Trait("Stage", "Compatibility")]
    public async Task Earlier_release_ignores_an_override_which_names_it_and_applies_after_the_upgrade()
    {
        var source = Directory.CreateDirectory(Path.Combine(Folder, "program")).FullName;
        await File.WriteAllTextAsync(Path.Combine(source, "Program.cs"), Program);
        var program = await ProgramOfRelease.BuildAsync(
            await Release.Built("0.2.0-main.11"), source, "FloodActors.AspNetCore", "FloodActors.Store");
        var web = await StartNodeAsync("web", peer: null, cron: null);
        var (jobs, address) = (web.Services.GetRequiredService<IFloodRecurringJobs>(), TestHostHelpers.AddressOf(web));
        var output = new ConcurrentQueue<string>();
        string[] command =
        [
            program, $"job={Name}", "Flood:Port=0", "Flood:NodeName=old", $"Flood:Peers:0={address}",
            $"Flood:Store:Path={Path.Combine(Folder, "old.db")}",
        ];
        await using var old = new ChildProcess(new("dotnet", command), output.Enqueue, output.Enqueue);
        await Eventually.HoldsAsync(async () => await jobs.ListAsync() is [{ LastRun: not null }], "the job runs");

        var job = await jobs.TurnOffAsync(Name);

        Assert.True(job is { IsChangePending: true, UnsupportedMembers: ["old"], Problem: null });
        var runs = output.Count(line => line == "run");
        await Eventually.Holds(() => output.Count(line => line == "run") > runs + 1, "the code's schedule continues");
        await StartNodeAsync("new", address, "* * * * * *");
        await old.SignalAsync("TERM");
        await Eventually.HoldsAsync(
            async () => await jobs.ListAsync()
                is [{ Instances: 1, IsChangePending: false, UnsupportedMembers: [], NextRun: null }],
            "the upgraded job is off");
        Assert.DoesNotContain(output, line => line.Contains("invalid", StringComparison.OrdinalIgnoreCase));
    }
}
