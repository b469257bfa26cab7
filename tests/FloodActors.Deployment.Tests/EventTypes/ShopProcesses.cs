using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using FloodActors.Tests;

namespace FloodActors.Deployments;

/// <summary>Runs the replicas of <see cref="ShopApplication"/> as processes, and collects their output.</summary>
internal sealed class ShopProcesses(int count) : IAsyncDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(3);

    private readonly TempFolder _folder = new();
    private readonly int[] _ports = [.. Enumerable.Range(0, count).Select(_ => FreePort.Next())];
    private readonly Replica?[] _replicas = new Replica[count];
    private readonly ConcurrentQueue<ShopEvent> _events = [];
    private readonly ConcurrentQueue<string> _log = [];
    private int _starts;

    public IEnumerable<string> Log => _log;

    public List<ShopEvent> Events(string action) => [.. _events.Where(one => one.Action == action)];

    /// <summary>Starts a replica on its own store, or on an empty one.</summary>
    public void Start(int index, ShopVersion version, bool isDiskNew = false)
    {
        var name = $"run{++_starts}";
        var store = isDiskNew ? name : _replicas[index]?.Store ?? name;
        var options = new ShopOptions(name, version, new()
        {
            ["NodeName"] = $"shop-{index}", ["Port"] = $"{_ports[index]}", ["Store:Path"] = _folder.PathOf(store),
            ["Seeds"] = string.Join(',', _ports.Select(port => $"127.0.0.1:{port}")), ["PeerTimeout"] = "30s",
            ["Keys:MaxCount"] = "100000",
        });
        string[] arguments =
            [typeof(Program).Assembly.Location, nameof(ShopApplication), JsonSerializer.Serialize(options)];
        var replies = new ConcurrentQueue<string>();
        _replicas[index] = new(new ChildProcess(new("dotnet", arguments), OnLine, _log.Enqueue), store, replies);

        void OnLine(string line)
        {
            if (line.Split(' ') is [var time, var action, var kind, var key] && long.TryParse(time, out var timestamp))
                _events.Enqueue(new(timestamp, action, kind, key));
            else if (line.Split(' ')[0] is ShopApplication.Members or ShopApplication.Paused) replies.Enqueue(line);
            else _log.Enqueue($"{name}: {line}");
        }
    }

    public async Task StopAsync(int index)
    {
        await using var process = _replicas[index]!.Process;
        await process.Input.WriteLineAsync(Program.Stop);
        Assert.Equal(0, await process.WaitForExitAsync().WaitAsync(s_timeout));
        _replicas[index]!.IsDisposed = true;
    }

    public async Task KillAsync(int index)
    {
        await _replicas[index]!.Process.DisposeAsync();
        _replicas[index]!.IsDisposed = true;
    }

    public Task SendAsync(int index, string command) => _replicas[index]!.Process.Input.WriteLineAsync(command);

    public async Task<string> AskAsync(int index, string command)
    {
        await SendAsync(index, command);
        string? reply = null;
        await UntilAsync(() => _replicas[index]!.Replies.TryDequeue(out reply), $"replica {index} answers {command}");
        return reply!;
    }

    /// <summary>Waits until every replica sees all members of the group.</summary>
    public async Task WhenJoinedAsync()
    {
        var started = Stopwatch.GetTimestamp();
        for (var index = 0; index < count; index++)
        {
            while (await AskAsync(index, ShopApplication.Members) != $"{ShopApplication.Members} {count}")
                Assert.True(Stopwatch.GetElapsedTime(started) < s_timeout, Describe("all members join"));
        }
    }

    public async Task UntilAsync(Func<bool> holds, string condition)
    {
        using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        for (var started = Stopwatch.GetTimestamp(); !holds(); await poll.WaitForNextTickAsync())
            if (Stopwatch.GetElapsedTime(started) >= s_timeout) Assert.Fail(Describe(condition));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var replica in _replicas)
            if (replica is { IsDisposed: false }) await replica.Process.DisposeAsync();
        _folder.Dispose();
    }

    private string Describe(string condition) =>
        $"Timed out until {condition}. The replicas logged:\n{string.Join('\n', _log.Take(50))}";

    private sealed record Replica(ChildProcess Process, string Store, ConcurrentQueue<string> Replies)
    {
        public bool IsDisposed { get; set; }
    }
}

/// <summary>An event that a replica has published or handled, by the machine's monotonic clock.</summary>
internal sealed record ShopEvent(long Timestamp, string Action, string Kind, string Key);
