using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace FloodActors.Streams.Tests.JavaScript;

/// <summary>A JavaScript peer in a process of its own: <c>tests/javascript/flood-peer.js</c>.</summary>
internal sealed class JsPeerProcess : IAsyncDisposable
{
    private readonly ChildProcess _process;
    private int _received;
    private readonly ConcurrentQueue<string> _errors = new();
    private readonly TaskCompletionSource<int> _port = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private JsPeerProcess(ProcessStartInfo start) => _process = new(start, OnOutput, _errors.Enqueue);

    /// <summary>All events that the process has printed, in order.</summary>
    public ConcurrentQueue<JsonElement> Events { get; } = new();

    /// <summary>Values received from peers, in order, in canonical form.</summary>
    public IReadOnlyList<string> Received =>
        Events.Where(e => Is(e, "message")).Select(e => CanonicalJsonText.Of(e.GetProperty("value"))).ToList();

    public int ReceivedCount => Volatile.Read(ref _received);

    /// <summary>Peers connected now.</summary>
    public int Connected => Events.Count(e => Is(e, "connected")) - Events.Count(e => Is(e, "disconnected"));

    public int Id => _process.Id;

    public string Errors => string.Join('\n', _errors);

    /// <param name="arguments">Arguments of flood-peer.js: the socket library (<c>net</c> or <c>pull-net</c>), and
    /// optionally <c>plain</c>.</param>
    public static async Task<JsPeerProcess> StartAsync(params string[] arguments)
    {
        var folder = await NodeJsTestSetup.FolderAsync();
        return new(new ProcessStartInfo("node", ["flood-peer.js", .. arguments]) { WorkingDirectory = folder });
    }

    public async Task<int> ListenAsync()
    {
        Send(new JsonObject { ["listen"] = true });
        await Task.WhenAny(_port.Task, _process.OutputEnded).WaitAsync(Eventually.DefaultTimeout);
        Assert.True(_port.Task.IsCompleted, $"The JavaScript peer ended:\n{Errors}");
        return await _port.Task;
    }

    public void Connect(int port) => Send(new JsonObject { ["connect"] = port });

    /// <param name="json">A JSON text.</param>
    public void Append(string json) => Write($"{{\"append\":{json}}}");

    /// <summary>Appends <paramref name="count"/> numbered texts: the prefix followed by 0, 1 and so on.</summary>
    public void Append(int count, string @as) => Send(new JsonObject { ["count"] = count, ["as"] = @as });

    public static bool Is(JsonElement @event, string name) => @event.GetProperty("event").ValueEquals(name);

    /// <summary>Kills the process without flushing or closing connections gracefully.</summary>
    public void Kill() => _process.Kill();

    public ValueTask DisposeAsync() => _process.DisposeAsync();

    private void Send(JsonObject command) => Write(command.ToJsonString());

    private void Write(string line) => _process.Input.WriteLine(line);

    private void OnOutput(string line)
    {
        var @event = JsonElement.Parse(line);
        Events.Enqueue(@event);
        if (Is(@event, "message")) Interlocked.Increment(ref _received);
        if (Is(@event, "listening")) _port.TrySetResult(@event.GetProperty("port").GetInt32());
    }
}
