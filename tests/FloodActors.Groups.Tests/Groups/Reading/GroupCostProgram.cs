using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using FloodActors.Storage;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Measures the work of groups for <see cref="GroupScalingTests"/>, and prints the figures as JSON. It runs in its own
/// process, because bytes and threads can be counted only for a whole process.
/// </summary>
internal sealed class GroupCostProgram(string folder)
{
    private readonly Dictionary<string, long> _figures = [];
    private int _calls;
    private int _groups;

    private static long BytesRead => long.Parse(
        File.ReadLines("/proc/self/io").First()["rchar:".Length..], CultureInfo.InvariantCulture);

    public static async Task RunAsync(string scenario, string folder)
    {
        var program = new GroupCostProgram(folder);
        await (scenario == "log" ? program.StartBesideOldLogAsync() : program.RunManyGroupsAsync());
        Console.WriteLine(JsonSerializer.Serialize(program._figures));
    }

    /// <summary>Stores unrelated messages of 1 kB, with a job after every hundred if a topic is given.</summary>
    private static async Task FillAsync(Flood flood, int count, string? jobTopic = null)
    {
        var (events, text) = (flood.Topic<string>("events"), new string('x', 1_000));
        for (var i = 1; i <= count; i++)
        {
            if (jobTopic is not null && i % 100 == 0) await flood.Topic<int>(jobTopic).PublishAsync(i);
            await events.PublishAsync(
                text, i % 1_000 == 0 ? new PublishOptions { Durability = DurabilityLevel.OnDisk } : null);
        }
    }

    private async Task StartBesideOldLogAsync()
    {
        await using var node = new DurableNode("one", folder)
        {
            Configure = settings => settings with { Capacity = 10, CatchUpWindow = TimeSpan.Zero },
        }.Start();
        var flood = node.Flood;
        await (await StartSingletonAsync()).DisposeAsync();
        await FillAsync(flood, 2_000);
        await MeasureAsync("singleton 1x", StartSingletonAsync);
        await FillAsync(flood, 18_000);
        await MeasureAsync("singleton 10x", StartSingletonAsync);
        await FillAsync(flood, 20_000, "jobs");
        foreach (var count in new[] { 1, 10 })
        {
            GroupConsumer[] members = [];
            var expected = _calls + (200 * count);
            await MeasureAsync($"groups {count}x", async () => members = await Task.WhenAll(
                Enumerable.Range(0, count).Select(_ => JoinAsync(flood, "jobs", _groups++))));
            await Eventually.Holds(() => _calls == expected, "every group has handled every job");
            await MeasureAsync($"guard {count}x", async () =>
            {
                await Task.WhenAll(members.Select(member => member.StopAsync(CancellationToken.None)));
                await flood.Services.Retention.UpdateOffsetsAsync();
            });
        }

        Task<SingletonTask> StartSingletonAsync() =>
            flood.RunSingletonAsync($"task-{_groups++}", run => Task.Delay(Timeout.Infinite, run.Cancellation));
    }

    private async Task RunManyGroupsAsync()
    {
        await using var one = new DurableNode("one", folder).Start();
        await using var two = new DurableNode("two", folder, one).Start();
        await using var three = new DurableNode("three", folder, one.Address, two.Address).Start();
        Flood[] floods = [one.Flood, two.Flood, three.Flood];
        var published = 0;
        await Task.WhenAll(floods.Select(flood => flood.WhenConnectedAsync(2)));
        await StartAsync(1);
        foreach (var factor in new[] { 1, 10 })
        {
            await MeasureAsync($"start {factor}x", () => StartAsync(10 * factor));
            await MeasureAsync($"jobs {factor}x", async () =>
            {
                for (var round = 0; round < 30; round++)
                    await RunJobsAsync(Enumerable.Range(0, 100).Select(i => i % 10));
            });
        }

        async Task StartAsync(int count)
        {
            var groups = Enumerable.Range(_groups, count);
            _groups += count;
            var members = await Task.WhenAll(
                groups.SelectMany(group => floods.Select(flood => JoinAsync(flood, $"jobs.{group}", group))));
            foreach (var member in members)
                await Eventually.Holds(
                    () => member.Status.Members.Count(other => other.Partitions > 0) == 3, "the group has settled");
            await RunJobsAsync(groups);
        }

        async Task RunJobsAsync(IEnumerable<int> groups)
        {
            // Each publish waits for two disks. In sequence, the cost would depend on their speed, through the timers.
            await Task.WhenAll(groups.Select(group => one.Flood.Topic<int>($"jobs.{group}").PublishAsync(published++)));
            await Eventually.Holds(() => _calls >= published, "the jobs are handled");
        }
    }

    private Task<GroupConsumer> JoinAsync(Flood flood, string topic, int group) => flood.Topic<int>(topic)
        .ConsumeAsync($"group-{group}", _ => Task.FromResult(Interlocked.Increment(ref _calls)));

    private async Task MeasureAsync(string name, Func<Task> work)
    {
        var (read, allocated) = (BytesRead, GC.GetTotalAllocatedBytes(precise: true));
        await work();
        _figures[$"{name} allocated"] = GC.GetTotalAllocatedBytes(precise: true) - allocated;
        _figures[$"{name} read"] = BytesRead - read;
        using var process = Process.GetCurrentProcess();
        _figures[$"{name} threads"] = process.Threads.Count - ThreadPool.ThreadCount;
    }
}
