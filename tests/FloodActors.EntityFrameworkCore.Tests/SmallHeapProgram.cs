using FloodActors.EntityFrameworkCore.Tests.Keeping;
using FloodActors.Jobs;
using Microsoft.Extensions.Configuration;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>
/// Schedules jobs through an outbox that keeps its rows until a call is refused, and then runs another job. The
/// arguments are a folder and the size of a job in bytes.
/// </summary>
internal static class SmallHeapProgram
{
    public const string Name = "small-heap";

    public static async Task RunAsync(string[] args)
    {
        var (folder, jobBytes) = (args[0], int.Parse(args[1]));
        var builder = TestHostBuilder.Create();
        builder.Services.AddFloodNode(new ConfigurationBuilder()
            .AddCommandLine([$"Port={FreePort.Next()}", $"Store:Path={folder}/flood.db"]).Build());
        builder.Services.AddDbContext<ShopDb>(options => options.UseSqlite($"Data Source={folder}/shop.db"))
            .AddFloodOutbox<ShopDb>(new() { KeepUntilFinished = true })
            .AddSingleton<Recorder<Export>>().AddFloodJob<Export, Recorder<Export>>("export");
        using var host = builder.Build();
        await SaveAsync((db, _) => db.Database.EnsureCreatedAsync());
        await host.StartAsync();

        var (job, perCommit, accepted) = (new Export(new string('x', jobBytes)), 500_000 / jobBytes, 0);
        try
        {
            for (; ; accepted += perCommit)
            {
                await SaveAsync(async (_, jobs) =>
                {
                    for (var i = 0; i < perCommit; i++) await jobs.ScheduleAsync(job, DateTimeOffset.MaxValue);
                });
                await SaveAsync((db, _) => Eventually.HoldsAsync(
                    async () => !await db.Outbox.AnyAsync(row => row.KeptBy == 0), "the rows are relayed"));
            }
        }
        catch (FloodRejectedException e)
        {
            Console.WriteLine($"accepted {accepted}{Environment.NewLine}{e.Message}");
        }
        await SaveAsync((_, jobs) => jobs.EnqueueAsync(job));
        await Eventually.Holds(() => !host.Services.GetRequiredService<Recorder<Export>>().Calls.IsEmpty, "a job runs");
        Console.WriteLine("a job has run");
        var scheduled = await host.Services.GetRequiredService<Flood>().Services.Schedule.ListAsync();
        Console.WriteLine($"scheduled {scheduled.Count}");
        Console.WriteLine($"live heap {GC.GetTotalMemory(forceFullCollection: true) >> 20} MiB");
        await host.StopAsync();

        async Task SaveAsync(Func<ShopDb, IFloodJobOutbox, Task> work)
        {
            await using var scope = host.Services.CreateAsyncScope();
            var db = scope.ServiceProvider.GetRequiredService<ShopDb>();
            await work(db, scope.ServiceProvider.GetRequiredService<IFloodJobOutbox>());
            await db.SaveChangesAsync();
        }
    }
}
