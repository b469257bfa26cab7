using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

/// <summary>
/// One replica of a service, with default settings except for <see cref="Lease"/>. It runs the lines of its input
/// concurrently. Each is a number and a <see cref="Command"/>, and gets a reply with that number. A command that fails
/// ends the process.
/// </summary>
internal static class ReplicaProgram
{
    /// <summary>The first argument, which makes the test assembly run this program.</summary>
    public const string Name = "ledger";

    /// <summary>A short lease moves in more of the faults, and shortens the wait after each.</summary>
    public static LeaseTiming Lease { get; } =
        new(PollMs: 1_000, ValidityMs: 3_500, DurationMs: 5_000, MissedRenewalMs: 2_000);

    public static async Task RunAsync(string[] args)
    {
        var builder = TestHostBuilder.Create();
        var settings = builder.Configuration.AddCommandLine(args).Build();
        builder.Logging.AddSimpleConsole(console => console.SingleLine = true)
            .AddFilter(DbLoggerCategory.Name, LogLevel.None);
        builder.Services.AddFloodNode(settings.GetSection("Flood"))
            .AddSingleton<HandlerGate>().AddScoped<HandlerGate.Call>().AddSingleton(new KeptRowLimits(Lease));
        var outbox = settings.GetSection("Outbox").Get<FloodOutboxOptions>() ?? new();
        if (settings["Service"] == PaymentsService.Name)
            PaymentsService.Register(builder.Services, settings["Database"]!, outbox);
        else if (settings["Service"] == ReportsService.Name)
            ReportsService.Register(builder.Services, settings["Database"]!);
        else
            AccountsService.Register(builder.Services, settings["Database"]!, outbox);
        using var host = await builder.BuildAndStartAsync();
        await host.Services.GetRequiredService<Flood>().WhenCaughtUpAsync();
        // Reading the input blocks, so it must not occupy a thread of the pool.
        await Task.Factory.StartNew(
            () =>
            {
                while (Console.ReadLine() is { } line) _ = Task.Run(() => ReplyAsync(host.Services, line));
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await host.StopAsync();
    }

    public static DbContextOptionsBuilder UseLedgerDatabase(this DbContextOptionsBuilder options, string database) =>
        options.UseNpgsql(database, npgsql => npgsql.EnableRetryOnFailure(120, TimeSpan.FromSeconds(1), null));

    private static async Task ReplyAsync(IServiceProvider services, string line)
    {
        try
        {
            var parts = line.Split(' ', 2);
            await using var scope = services.CreateAsyncScope();
            var result = await ExecuteAsync(scope.ServiceProvider, JsonSerializer.Deserialize<Command>(parts[1])!);
            Console.WriteLine($"reply {parts[0]} {JsonSerializer.Serialize(result)}");
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Console.WriteLine($"The command {line} has failed: {e}");
            Environment.Exit(1);
        }
    }

    private static async Task<int[]> ExecuteAsync(IServiceProvider scope, Command command)
    {
        var flood = scope.GetRequiredService<Flood>();
        switch (command)
        {
            case Command.Send(var transfer, var commits):
                await scope.GetRequiredService<PaymentsService>().SendAsync(transfer, commits);
                break;
            case Command.Cancel(var transferId, var commits):
                await scope.GetRequiredService<PaymentsService>().CancelAsync(transferId, commits);
                break;
            case Command.Hold(var point):
                return [await scope.GetRequiredService<HandlerGate>().TryHoldAsync(point) ? 1 : 0];
            case Command.Release:
                scope.GetRequiredService<HandlerGate>().Release();
                break;
            case Command.Drain:
                await scope.WhenFloodIdleAsync(Eventually.DefaultTimeout / 2);
                await flood.FlushAsync();
                break;
            case Command.CountLinks:
                return [(await flood.PeersAsync()).Count(peer => peer.IsCaughtUp)];
            case Command.ListDeadLetters(var topic, var group):
                var letters = await flood.GroupDeadLetters(topic, group).ListAsync();
                return [.. letters.Select(letter => letter.Message.AsJson().GetProperty("TransferId").GetInt32())];
        }
        return [];
    }
}
