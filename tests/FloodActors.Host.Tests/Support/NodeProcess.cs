using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;

namespace FloodActors.Host.Tests;

/// <summary>Runs <c>flood run --json</c> as a process, writes lines to it, and collects its events.</summary>
internal sealed class NodeProcess : IAsyncDisposable
{
    private readonly ChildProcess _process;
    private readonly List<NodeJsonOutputEvent> _events = [];
    private readonly ConcurrentQueue<string> _errors = new();

    private NodeProcess(ProcessStartInfo start) => _process = new(start, OnOutput, _errors.Enqueue);

    public string Name { get; private set; } = "";

    /// <summary>The HOST:PORT at which other nodes reach this node.</summary>
    public string Address { get; private set; } = "";

    public int Id => _process.Id;

    public bool HasEnded => _process.HasExited;

    public IReadOnlyList<NodeJsonOutputEvent> Events
    {
        get
        {
            lock (_events) return [.. _events];
        }
    }

    public string Errors => string.Concat(_errors.Select(line => $"{line}\n"));

    /// <summary>Texts received from peers, in order.</summary>
    public IReadOnlyList<string?> Received => Of("message").Select(e => e.Text).ToList();

    /// <summary>
    /// Starts a node and waits until it listens. Unless the arguments include <c>--config</c>, the node uses long
    /// timeouts so that its links survive a slow machine; see <see cref="TestTimeouts"/>.
    /// </summary>
    public static async Task<NodeProcess> Start(string name, params string[] arguments) =>
        await StartWith(["--name", name, .. arguments]);

    public static Task<NodeProcess> StartWith(params string[] arguments) =>
        StartIn(AppContext.BaseDirectory, [], arguments);

    public static Task<NodeProcess> StartIn(string directory, Dictionary<string, string> environment,
        params string[] arguments) => StartOf(null, directory, environment, arguments);

    /// <summary>Starts a node of the baseline, or of the current build if <c>program</c> is null.</summary>
    public static Task<NodeProcess> StartOf(string? program, string directory,
        Dictionary<string, string> environment, params string[] arguments) =>
        StartAndReportPid(_ => { }, program, directory, environment, arguments);

    /// <summary>Starts a node and passes its process id to <c>started</c> before the node dials any peer.</summary>
    public static async Task<NodeProcess> StartAndReportPid(Action<int> started, string? program, string directory,
        Dictionary<string, string> environment, params string[] arguments)
    {
        var start = CliProcessRunner.Command(["run", "--json", .. TestTimeouts.Add(arguments)], program);
        start.WorkingDirectory = directory;
        foreach (var (name, value) in environment) start.Environment[name] = value;
        var node = new NodeProcess(start);
        started(node.Id);
        try
        {
            await node.Until("the node is listening", () => node.Count("listening") == 1 || node._process.HasExited);
            Assert.True(node.Count("listening") == 1, node.Errors);
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
        var listening = node.Of("listening").Single().Json!.Value;
        (node.Name, node.Address) = (listening.GetProperty("name").GetString()!,
            listening.GetProperty("address").GetString()!);
        return node;
    }

    public IEnumerable<NodeJsonOutputEvent> Of(string name) => Events.Where(e => e.Name == name);

    public int Count(string name)
    {
        lock (_events) return _events.Count(e => e.Name == name);
    }

    public int Count(string name, string peer)
    {
        lock (_events) return _events.Count(e => e.Name == name && e.Peer == peer);
    }

    public Task Type(string line) => _process.Input.WriteAsync(line + "\n");

    public async Task Type(ReadOnlyMemory<byte> bytes)
    {
        await _process.Input.BaseStream.WriteAsync(bytes);
        await _process.Input.BaseStream.FlushAsync();
    }

    public void EndInput() => _process.Input.Close();

    /// <summary>Types a command and waits for the event that answers it.</summary>
    public async Task<JsonElement> Ask(string command, string answer)
    {
        var before = Count(answer);
        await Type(command);
        await Until($"{command} is answered", () => Count(answer) > before);
        return Of(answer).Skip(before).First().Json!.Value;
    }

    public Task Connected(string peer, int times = 1) =>
        Until($"the node is connected with {peer}", () => Count("connected", peer) >= times);

    public Task Disconnected(string peer, int times = 1) =>
        Until($"the node is disconnected from {peer}", () => Count("disconnected", peer) >= times);

    /// <summary>Waits for a condition. The timeout exists only to end a failing test.</summary>
    public Task Until(string what, Func<bool> condition, int seconds = TestTimeouts.Seconds) =>
        Until(what, () => ValueTask.FromResult(condition()), seconds);

    /// <inheritdoc cref="Until(string, Func{bool}, int)"/>
    public async Task Until(string what, Func<ValueTask<bool>> condition, int seconds = TestTimeouts.Seconds)
    {
        var deadline = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!await condition())
        {
            if (deadline.Elapsed.TotalSeconds > seconds)
                Assert.Fail($"{Name}: within {seconds} s the condition was not met: "
                    + $"{what}.\n{string.Join('\n', Events.TakeLast(20))}\n{Errors}");
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>Sends a signal: TERM, STOP, CONT, KILL.</summary>
    public Task Signal(string signal) => _process.SignalAsync(signal);

    /// <summary>Waits for the process to exit and returns its exit code.</summary>
    public async Task<int> WaitForExit()
    {
        using var timeout = TestTimeouts.Limit();
        return await _process.WaitForExitAsync(timeout.Token);
    }

    /// <summary>Reads a field of /proc/PID/status in MiB: VmRSS for current memory, or VmHWM for the peak.</summary>
    public double Memory(string what)
    {
        var line = File.ReadLines($"/proc/{Id}/status").First(l => l.StartsWith(what, StringComparison.Ordinal));
        return double.Parse(line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1],
            CultureInfo.InvariantCulture) / 1024;
    }

    public ValueTask DisposeAsync() => _process.DisposeAsync();

    private void OnOutput(string line)
    {
        var parsed = NodeJsonOutputEvent.Parse(line);
        lock (_events) _events.Add(parsed);
    }
}
