using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;

namespace FloodActors.Wan;

/// <summary>
/// The <c>flood</c> CLI on a host of a <see cref="EmulatedWan"/>. Tests write lines to its input and read its JSON
/// events.
/// </summary>
internal sealed class FloodCliProcess : IAsyncDisposable
{
    private const int Port = 4053;

    private readonly ChildProcess _process;
    private readonly List<(TimeSpan At, JsonElement Event)> _events = [];
    private readonly ConcurrentQueue<string> _errors = [];

    private FloodCliProcess(ProcessStartInfo start) => _process = new(start, OnOutput, _errors.Enqueue);

    /// <summary>The current time on a monotonic clock.</summary>
    public static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <summary>Starts a node that is named after its host, such as 2.1.</summary>
    /// <param name="network">The network.</param>
    /// <param name="region">The host's region.</param>
    /// <param name="number">The host's number in the region.</param>
    /// <param name="hocon">The node's settings.</param>
    /// <param name="arguments">Additional command-line arguments.</param>
    public static async Task<FloodCliProcess> Start(
        EmulatedWan network, int region, int number, string hocon, params string[] arguments)
    {
        var file = Path.Combine(AppContext.BaseDirectory, $"{Guid.NewGuid():n}.conf");
        await File.WriteAllTextAsync(file, hocon);
        try
        {
            var start = network.Command(region, number, [
                "dotnet", Path.Combine(AppContext.BaseDirectory, "FloodActors.Host.dll"), "run", "--json",
                "--config", file, "--name", $"{region}.{number}",
                "--hostname", EmulatedWan.AddressOf(region, number), "--port", $"{Port}", .. arguments]);
            start.Environment["XDG_DATA_HOME"] = "/dev/null/none";
            var node = new FloodCliProcess(start);
            await node.Until("the node is listening", () => node.Count("listening") > 0 || node._process.HasExited);
            Assert.False(node._process.HasExited, string.Join('\n', node._errors));
            return node;
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>The address that other nodes dial.</summary>
    public static string AddressOf(int region, int number) => $"{EmulatedWan.AddressOf(region, number)}:{Port}";

    /// <summary>The lines that the node's process has written to standard error.</summary>
    public IReadOnlyList<string> Errors => [.. _errors];

    public int Count(string name, string? peer = null) => Of(name, peer).Count;

    /// <summary>Returns the times of all events with the given name.</summary>
    public IReadOnlyList<TimeSpan> Of(string name, string? peer = null)
    {
        lock (_events)
        {
            return [.. _events.Where(one => one.Event.GetProperty("event").GetString() == name
                && (peer is null || one.Event.GetProperty("peer").GetString() == peer)).Select(one => one.At)];
        }
    }

    /// <summary>Returns the received text messages in arrival order.</summary>
    public IReadOnlyList<(TimeSpan At, string Text)> Texts()
    {
        lock (_events)
        {
            return [.. _events.Where(one => one.Event.GetProperty("event").GetString() == "message")
                .Select(one => (one.At, one.Event.GetProperty("payload").GetString()!))];
        }
    }

    /// <summary>Queries the node's current peers.</summary>
    public async Task<IReadOnlyList<JsonElement>> Peers()
    {
        var before = Count("peers");
        await Type("/peers");
        await Until("the node lists its peers", () => Count("peers") > before);
        lock (_events)
        {
            return [.. _events.Last(one => one.Event.GetProperty("event").GetString() == "peers").Event
                .GetProperty("peers").EnumerateArray()];
        }
    }

    public Task Type(string line) => _process.Input.WriteAsync(line + "\n");

    public async Task Until(string what, Func<bool> condition)
    {
        try
        {
            await Eventually.Holds(condition, what);
        }
        catch (Xunit.Sdk.XunitException e)
        {
            lock (_events)
                Assert.Fail($"{e.Message}\n{string.Join('\n', _events.TakeLast(20))}\n{string.Join('\n', _errors)}");
        }
    }

    public ValueTask DisposeAsync() => _process.DisposeAsync();

    private void OnOutput(string line)
    {
        var parsed = JsonElement.Parse(line);
        lock (_events) _events.Add((Now, parsed));
    }
}
