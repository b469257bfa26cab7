using System.Diagnostics;
using FloodActors.EntityFrameworkCore.Tests.Ledger.Services;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace FloodActors.EntityFrameworkCore.Tests.Postgres;

/// <summary>
/// The service that <see cref="ShopProcess"/> runs: two writers, an outbox, and a member of a consumer group. A line of
/// input is a <see cref="HoldPoint"/>, or <c>finish</c> to end the writers. The end of the input stops the service.
/// </summary>
internal static class ShopProgram
{
    public const string Topic = "sales";

    private static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>The test assembly's entry point, which also starts the services of the ledger test.</summary>
    public static Task Main(string[] args) => args switch
    {
        [ReplicaProgram.Name, .. var rest] => ReplicaProgram.RunAsync(rest),
        [Recordings.Recorder.Name, .. var rest] => Recordings.Recorder.RunAsync(rest),
        [Upgrades.JobServiceProgram.Name, .. var rest] => Upgrades.JobServiceProgram.RunAsync(rest),
        [SmallHeapProgram.Name, .. var rest] => SmallHeapProgram.RunAsync(rest),
        _ => RunAsync(args),
    };

    private static async Task RunAsync(string[] args)
    {
        var gate = new RelayGate(point => Console.WriteLine($"{point}"));
        using var host = await CreateBuilder(args, gate).BuildAndStartAsync();
        await host.Services.GetRequiredService<Flood>().WhenCaughtUpAsync();
        using var finish = new CancellationTokenSource();
        var writers = Task.WhenAll(WriteAsync(host, finish.Token), WriteAsync(host, finish.Token));
        using var input = new StreamReader(Console.OpenStandardInput());
        while (await input.ReadLineAsync() is { } line)
        {
            if (line == "finish") await FinishAsync();
            else gate.Point = Enum.Parse<HoldPoint>(line);
        }
        await FinishAsync();
        await host.StopAsync();

        async Task FinishAsync()
        {
            await finish.CancelAsync();
            await writers;
            Console.WriteLine("finished");
        }
    }

    private static HostApplicationBuilder CreateBuilder(string[] args, RelayGate gate)
    {
        var builder = TestHostBuilder.Create();
        builder.Configuration.AddCommandLine(args);
        builder.Logging.AddSimpleConsole(console => (console.SingleLine, console.TimestampFormat) = (true, "mm:ss.f "))
            .AddFilter(DbLoggerCategory.Name, LogLevel.None);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"));
        builder.Services.AddDbContextPool<SalesDb>(options => options.AddInterceptors(gate).UseNpgsql(
            builder.Configuration["Database"], npgsql => npgsql.EnableRetryOnFailure(500, 5 * WriteInterval, null)));
        builder.Services.AddFloodOutbox<SalesDb>()
            .AddFloodConsumer<Billing, Sale>(Topic, "billing", new() { OrderingKey = sale => sale.Writer });
        return builder;
    }

    /// <summary>Takes turns with a plain save, an explicit transaction, and one that is rolled back.</summary>
    private static async Task WriteAsync(IHost host, CancellationToken finish)
    {
        var writer = $"{Guid.NewGuid():N}";
        using var timer = new PeriodicTimer(WriteInterval);
        for (var turn = 0; !finish.IsCancellationRequested; turn++)
        {
            await timer.WaitForNextTickAsync(CancellationToken.None);
            await using var scope = host.Services.CreateAsyncScope();
            Sale[] sales = [new(writer, 2 * turn), new(writer, (2 * turn) + 1)];
            var commits = turn % 3 != 2;
            try
            {
                if (turn % 3 == 0) await SaveAsync(scope.ServiceProvider, sales);
                else await SaveInTransactionAsync(scope.ServiceProvider, sales, commits);
            }
            catch (DbUpdateException e)
                when (e.InnerException is PostgresException { SqlState: PostgresErrorCodes.UniqueViolation })
            {
                // An earlier attempt has committed, but the server crashed before it could answer.
            }
            foreach (var sale in sales) Report(commits ? "committed" : "rolled-back", sale);
        }
    }

    private static Task SaveInTransactionAsync(IServiceProvider scope, Sale[] sales, bool commits)
    {
        var db = scope.GetRequiredService<SalesDb>();
        // EF Core ignores a connection that breaks while it releases a savepoint, and then does not retry the commit.
        db.Database.AutoSavepointsEnabled = false;
        return db.Database.CreateExecutionStrategy().ExecuteAsync(async () =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            await SaveAsync(scope, sales);
            await (commits ? transaction.CommitAsync() : transaction.RollbackAsync());
        });
    }

    private static async Task SaveAsync(IServiceProvider scope, Sale[] sales)
    {
        var db = scope.GetRequiredService<SalesDb>();
        db.Sales.AddRange(sales);
        foreach (var sale in sales) await scope.GetRequiredService<IFloodOutbox>().PublishAsync(Topic, sale);
        await db.SaveChangesAsync();
    }

    /// <summary>The timestamp orders the reports of all processes, which share the machine's monotonic clock.</summary>
    private static void Report(string kind, Sale sale) =>
        Console.WriteLine($"sale {kind} {sale.Writer} {sale.Number} {Stopwatch.GetTimestamp()}");

    private sealed class Billing : IFloodHandler<Sale>
    {
        public Task HandleAsync(MessageContext<Sale> context)
        {
            Report("handled", context.Value);
            return Task.CompletedTask;
        }
    }
}
