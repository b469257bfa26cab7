using System.Text.Json;
using FloodActors.Hosting;
using FloodActors.Jobs;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore.Tests.Upgrades;

/// <summary>
/// A service that keeps enqueuing jobs directly, for later and through an outbox, and has a recurring job. It is
/// compiled unchanged against the current build and against the baseline. It prints each job that it has enqueued or
/// handled, reads the commands <c>operate</c> and <c>quiet</c> from its standard input, and stops when that ends.
/// </summary>
internal static class JobServiceProgram
{
    public const string Name = "job-service";

    private const string Endless = "endless";

    /// <param name="args">The configuration, as <c>KEY=VALUE</c>.</param>
    public static async Task RunAsync(string[] args)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "Shop", Args = args });
        builder.Logging.AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace)
            .SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"))
            .AddDbContext<ShopDb>(options => options.UseSqlite(builder.Configuration["Database"]))
            .AddFloodOutbox<ShopDb>().AddFloodInbox()
            .AddFloodJob<Export, Exporter>("export").AddFloodJob<Payment, Ledger>("payment")
            .AddFloodRecurringJob<Ticker>("tick", "* * * * * *").AddFloodRecurringJob<Ticker>("report", "@manual");
        using var host = builder.Build();
        using var scope = host.Services.CreateScope();
        await scope.ServiceProvider.GetRequiredService<ShopDb>().Database.EnsureCreatedAsync();
        await host.StartAsync();
        var (flood, name) = (host.Services.GetRequiredService<Flood>(), builder.Configuration["Instance"]!);
        await flood.AnswerAsync("name", (int _) => Task.FromResult(name));
        await flood.WhenCaughtUpAsync();

        using var quiet = new CancellationTokenSource();
        var load = Task.Run(() => EnqueueAsync(host, name, quiet.Token));
        using var input = new StreamReader(Console.OpenStandardInput());
        while (await input.ReadLineAsync() is { } command)
        {
            if (command == "operate") await OperateAsync(flood, scope.ServiceProvider);
            else await quiet.CancelAsync();
        }
        await quiet.CancelAsync();
        await load;
        await host.StopAsync();
    }

    private static async Task EnqueueAsync(IHost host, string instance, CancellationToken quiet)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(25));
        for (var number = 0; !quiet.IsCancellationRequested; number++)
        {
            using var scope = host.Services.CreateScope();
            var (services, later) = (scope.ServiceProvider, DateTimeOffset.UtcNow.AddSeconds(5));
            var (jobs, outbox) =
                (services.GetRequiredService<IFloodJobs>(), services.GetRequiredService<IFloodJobOutbox>());
            var name = $"{(number % 8 is 3 or 7 ? "payment" : "export")}-{instance}-{number}";
            await ((number % 8) switch
            {
                3 => outbox.EnqueueAsync(new Payment(name), CancellationToken.None),
                7 => outbox.ScheduleAsync(new Payment(name), later, CancellationToken.None),
                1 or 5 => jobs.ScheduleAsync(new Export(name), later, CancellationToken.None),
                _ => jobs.EnqueueAsync(new Export(name), CancellationToken.None),
            });
            await services.GetRequiredService<ShopDb>().SaveChangesAsync(CancellationToken.None);
            Console.WriteLine($"enqueued {name}");
            await timer.WaitForNextTickAsync(CancellationToken.None);
        }
        Console.WriteLine("quiet");
    }

    /// <summary>Makes the calls that need the other instances' cooperation, and prints their results as JSON.</summary>
    private static async Task OperateAsync(Flood flood, IServiceProvider services)
    {
        var jobs = services.GetRequiredService<IFloodJobs>();
        var pause = await flood.PauseGroupAsync("payment");
        await flood.ResumeGroupAsync("payment");
        var report = await services.GetRequiredService<IFloodRecurringJobs>().OverrideAsync("report", "0 0 29 2 *");
        var names = await flood.AskAllAsync<int, string>("name", 0, TimeSpan.FromMinutes(1));
        List<string> cancellations = [];
        for (var i = 0; i < 6; i++)
        {
            var id = await jobs.EnqueueAsync(new Export(Endless));
            await WhenAsync(id, JobState.Running);
            cancellations.Add((await jobs.CancelAsync(id)).Description);
            await WhenAsync(id, JobState.Cancelled);
        }
        var results = new { pause, report, names = names.Answers.Values.Order(), cancellations };
        Console.WriteLine($"operated {JsonSerializer.Serialize(results)}");

        async Task WhenAsync(MessageId id, JobState state)
        {
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
            while ((await jobs.GetStatusAsync(id)).State != state) await timer.WaitForNextTickAsync();
        }
    }

    public sealed class Booking
    {
        public int Id { get; set; }

        public required string Name { get; set; }
    }

    public sealed class ShopDb(DbContextOptions<ShopDb> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.AddFloodOutbox().AddFloodInbox().Entity<Booking>();
    }

    private sealed record Export(string Name);

    private sealed record Payment(string Name);

    private sealed class Exporter : IFloodHandler<Export>
    {
        public async Task HandleAsync(MessageContext<Export> context)
        {
            // The job takes a while, so that every stop meets running jobs.
            await Task.Delay(context.Value.Name == Endless ? Timeout.Infinite : 50, context.Cancellation);
            Console.WriteLine($"handled {context.Value.Name}");
        }
    }

    private sealed class Ledger(ShopDb db, IFloodInbox inbox) : IFloodHandler<Payment>
    {
        public async Task HandleAsync(MessageContext<Payment> context)
        {
            await inbox.RunOnceAsync(db, () =>
            {
                db.Add(new Booking { Name = context.Value.Name });
                return db.SaveChangesAsync();
            });
            Console.WriteLine($"handled {context.Value.Name}");
        }
    }

    private sealed class Ticker : IFloodHandler<JobOccurrence>
    {
        public Task HandleAsync(MessageContext<JobOccurrence> context) =>
            Console.Out.WriteLineAsync($"{context.Value.Job} {context.Value.DueAt:O}");
    }
}
