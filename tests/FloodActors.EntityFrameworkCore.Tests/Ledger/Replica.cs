using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using FloodActors.EntityFrameworkCore.Tests.Ledger.Services;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger;

/// <summary>A machine with a disk, a clock and a network address, which runs <see cref="ReplicaProgram"/>.</summary>
internal sealed class Replica : IAsyncDisposable
{
    /// <summary>Cuts off the stack traces of which an outage logs hundreds.</summary>
    private const int MaxLogLineLength = 600;

    private readonly ConcurrentDictionary<int, TaskCompletionSource<int[]>> _requests = [];
    private readonly int _port = FreePort.Next();
    private readonly string _disk;
    private readonly Action<string> _log;
    private volatile ChildProcess? _process;
    private volatile bool _isAvailable;
    private int _lastRequest;

    public Replica(string service, int number, string folder, string clockLibrary, Action<string> log)
    {
        (Service, Name) = (service, $"{service}-{number}");
        (_disk, _log) = (Path.Combine(folder, Name), line => log($"{Name}: {line}"));
        (Clock, Network) = (new SkewedClock(clockLibrary, $"{_disk}.clock"), new TcpProxy(_port));
    }

    public string Service { get; }

    public string Name { get; }

    public SkewedClock Clock { get; }

    public bool KeepsRows { get; init; }

    /// <summary>Carries the links that other replicas dial to this one.</summary>
    public TcpProxy Network { get; }

    /// <summary>False while a load balancer would send no requests to this replica.</summary>
    public bool IsAvailable => _isAvailable;

    /// <summary>Starts the process, and waits for its initial sync.</summary>
    public async Task StartAsync(string database, IEnumerable<Replica> peers)
    {
        var start = new ProcessStartInfo("dotnet",
        [
            typeof(Replica).Assembly.Location, ReplicaProgram.Name, $"Service={Service}", $"Database={database}",
            $"Flood:NodeName={Name}", $"Flood:Port={_port}", $"Flood:PublicPort={Network.Port}",
            $"Flood:Store:Path={_disk}/flood.db", $"Outbox:KeepUntilFinished={KeepsRows}",
            .. peers.Select((peer, i) => $"Flood:Peers:{i}=127.0.0.1:{peer.Network.Port}"),
        ]);
        Clock.ApplyTo(start);
        _process = new ChildProcess(start, OnLine, _log);
        await CountLinksAsync();
        _isAvailable = true;
    }

    /// <summary>Counts the links whose initial sync is complete.</summary>
    public async Task<int> CountLinksAsync() => (await AskAsync(new Command.CountLinks()))[0];

    public async Task<int[]> AskAsync(Command command) =>
        await TryAskAsync(command) ?? throw new InvalidOperationException($"{Name} is not running.");

    /// <summary>Returns the reply, or null if the test kills the process first.</summary>
    public async Task<int[]?> TryAskAsync(Command command)
    {
        var number = Interlocked.Increment(ref _lastRequest);
        var reply = (_requests[number] = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        ChildProcess? process;
        lock (_requests)
        {
            if ((process = _process) is null) return null;
            if (!process.HasExited) process.Input.WriteLine($"{number} {JsonSerializer.Serialize(command)}");
        }
        using var deadline = new CancellationTokenSource(Eventually.DefaultTimeout);
        await Task.WhenAny(reply, process.OutputEnded, Task.Delay(Timeout.Infinite, deadline.Token));
        await deadline.CancelAsync();
        _requests.TryRemove(number, out _);
        if (reply.IsCompleted) return await reply;
        Assert.True(process != _process, $"{Name} has exited or timed out without a reply to {command}. See its log.");
        return null;
    }

    public async Task KillAsync()
    {
        ChildProcess? process;
        lock (_requests) (process, _process, _isAvailable) = (_process, null, false);
        if (process is not null) await process.DisposeAsync();
    }

    /// <summary>Ends the process's input, which stops its host gracefully.</summary>
    public async Task StopAsync()
    {
        _isAvailable = false;
        _process!.Input.Close();
        Assert.Equal(0, await _process.WaitForExitAsync().WaitAsync(Eventually.DefaultTimeout));
        await KillAsync();
    }

    public void EraseDisk() => Directory.Delete(_disk, recursive: true);

    public async Task SetFrozenAsync(bool isFrozen)
    {
        _isAvailable = !isFrozen;
        Assert.True(await _process!.SignalAsync(isFrozen ? "STOP" : "CONT"));
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Network.Dispose();
        Clock.Dispose();
    }

    private void OnLine(string line)
    {
        if (line.Split(' ', 3) is not ["reply", var number, var result])
            _log(line[..Math.Min(line.Length, MaxLogLineLength)]);
        else
            _requests.GetValueOrDefault(int.Parse(number))?.SetResult(JsonSerializer.Deserialize<int[]>(result)!);
    }
}
