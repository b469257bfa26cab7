using System.Security.Cryptography;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Groups.Tests;

/// <summary>
/// A service with a consumer group and a singleton task, which writes the files that <see cref="MemberProcess"/>
/// reads. The first line of its standard input starts an import and a trickle of jobs, and the second ends both.
/// </summary>
internal static class ImportProgram
{
    /// <summary>The order number under which the singleton task's runs are recorded.</summary>
    public const int Singleton = 0;

    public static int KeyOf(int order) => order == Singleton ? -1 : order % 16;

    public static async Task RunAsync(string[] arguments)
    {
        var builder = Host.CreateApplicationBuilder(arguments);
        var settings = builder.Configuration;
        builder.Logging.ClearProviders();
        builder.Services.AddFloodNode(settings.GetSection("Flood"));
        using var host = builder.Build();
        await host.StartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        var orders = flood.Topic<Order>("orders");
        var rows = flood.Topic<string>("rows");
        string[] voters = ["a", "b", "c"];
        await using var consumer = await orders.ConsumeAsync(
            "billing",
            async order =>
            {
                Record("started", order.Value.Number, order.FencingToken);
                await Task.Delay(100);
                Record("handled", order.Value.Number, order.FencingToken);
            },
            new() { OrderingKey = order => order.Customer, Quorum = voters });
        await using var task = await flood.RunSingletonAsync(
            "report",
            run =>
            {
                Record("started", Singleton, run.FencingToken);
                var ended = new TaskCompletionSource();
                run.Cancellation.Register(() =>
                {
                    Record("handled", Singleton, run.FencingToken);
                    ended.SetResult();
                });
                return ended.Task;
            },
            new SingletonOptions { Quorum = voters });
        await Eventually.Holds(() => IsComplete(consumer.Status) && IsComplete(task.Status), "all members are active");
        Console.WriteLine("joined");

        await ReadLineAsync();
        var command = ReadLineAsync();
        await Task.WhenAll(Task.Run(ImportAsync), Task.Run(PublishJobsAsync));
        await ReadLineAsync();

        async Task ImportAsync()
        {
            for (var left = settings.GetValue<int>("Rows"); left > 0 && !command.IsCompleted; left--)
                await rows.PublishAsync(Convert.ToBase64String(RandomNumberGenerator.GetBytes(12_000)));
        }

        async Task PublishJobsAsync()
        {
            var durably = new PublishOptions { Durability = DurabilityLevel.OnDisk };
            for (var number = settings.GetValue<int>("FirstOrder"); !command.IsCompleted; number++)
            {
                await orders.PublishAsync(new Order(number, $"customer {KeyOf(number)}"), durably);
                Record("published", number);
                await Task.Delay(200);
            }
            Record("published", -1);
        }

        void Record(string kind, int order, long fencingToken = 0)
        {
            var line = $"{order} {fencingToken} {Environment.TickCount64}\n";
            lock (settings) File.AppendAllText($"{settings["Files"]}.{kind}", line);
        }
    }

    private static bool IsComplete(GroupStatus status) =>
        status.Members.Count(member => member.State == GroupState.Active) == 3;

    private static Task<string?> ReadLineAsync() =>
        Task.Factory.StartNew(Console.ReadLine, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
