using System.Buffers;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;

namespace FloodActors.Hosting.Admin;

/// <summary>
/// The read-only admin socket through which the CLI queries a running node. A client sends one line with the query, and
/// receives the same JSON object as over HTTP.
/// </summary>
internal sealed class AdminSocketServer : IAsyncDisposable
{
    /// <summary>The maximum length of a query, including its line ending.</summary>
    private const int MaxQueryBytes = 256;

    /// <summary>
    /// The maximum length of a query that has a query string. It equals Kestrel's limit for a request line.
    /// </summary>
    private const int MaxListQueryBytes = 8 << 10;

    /// <summary>The time that a client has to send its query.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private readonly LocalNodeDescription _node;
    private readonly string _socketPath;
    private readonly Socket _socket;
    private readonly CancellationTokenSource _end = new();
    private readonly Task _serving;

    private AdminSocketServer(LocalNodeDescription node, string socketPath, Socket socket, Action<string> log)
    {
        (_node, _socketPath, _socket) = (node, socketPath, socket);
        _serving = Serve(log);
    }

    /// <summary>Opens the socket. Returns null if that is impossible, in which case the node runs without it.</summary>
    /// <param name="node">The node.</param>
    /// <param name="log">Logs the reason for a failure.</param>
    public static AdminSocketServer? Open(LocalNodeDescription node, Action<string> log)
    {
        try
        {
            var socket = AdminSocketPaths.Open(out var socketPath);
            return new AdminSocketServer(node, socketPath, socket, log);
        }
        catch (Exception e) when (AdminSocketPaths.IsBindFailure(e))
        {
            log($"Cannot open the admin socket for 'flood peers' and 'flood stats': {e.Message}");
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        AdminSocketPaths.Close(_socketPath);
        await _end.CancelAsync().ConfigureAwait(false);
        _socket.Dispose();
        await _serving.ConfigureAwait(false);
        _end.Dispose();
    }

    private async Task Serve(Action<string> log)
    {
        for (var hasLogged = false; !_end.IsCancellationRequested;)
        {
            try
            {
                _ = ServeClient(await _socket.AcceptAsync(_end.Token).ConfigureAwait(false));
            }
            catch (Exception) when (_end.IsCancellationRequested)
            {
                // The node is stopping.
            }
            catch (SocketException e)
            {
                // Retry after a second, because the error may be temporary, such as running out of file descriptors.
                if (!hasLogged) log($"The admin socket cannot accept a connection, and will retry: {e.Message}");
                hasLogged = true;
                await Task.Delay(1000, _end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task ServeClient(Socket client)
    {
        try
        {
            await using var stream = new NetworkStream(client, ownsSocket: true);
            if (!AdminSocketPaths.IsOfThisUser(client, _socketPath)) return;
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_end.Token);
            timeout.CancelAfter(RequestTimeout);
            var query = await ReadQuery(stream, timeout.Token).ConfigureAwait(false);
            // Buffer the answer, because the serializer flushes synchronously and the client may not be reading.
            var answer = new ArrayBufferWriter<byte>();
            await using var json = new Utf8JsonWriter(answer, NodeStateJsonWriter.Options);
            json.WriteStartObject();
            try
            {
                await Write(json, query).ConfigureAwait(false);
            }
            catch (ArgumentException e)
            {
                json.WriteString("reason", ExceptionFormatter.Of(e));
                json.WriteBoolean("invalid", true);
            }
            catch (KeyNotFoundException e)
            {
                json.WriteString("reason", e.Message);
                json.WriteBoolean("notFound", true);
            }
            catch (Exception e) when (e is (InvalidOperationException and not ObjectDisposedException)
                or FloodStoreException)
            {
                // The node cannot answer now, for example because its disk is full.
                json.WriteString("reason", e.Message);
            }
            json.WriteEndObject();
            await json.FlushAsync(_end.Token).ConfigureAwait(false);
            await stream.WriteAsync(answer.WrittenMemory, _end.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The client disconnected, or the node is stopping.
        }
    }

    /// <summary>Reads the first line. Returns null if the line is too long.</summary>
    private static async Task<string?> ReadQuery(Stream stream, CancellationToken cancellation)
    {
        var buffer = new byte[MaxListQueryBytes];
        for (var length = 0; length < (buffer.Contains((byte)'?') ? MaxListQueryBytes : MaxQueryBytes);)
        {
            var read = await stream.ReadAsync(buffer.AsMemory(length), cancellation).ConfigureAwait(false);
            length += read;
            var end = read == 0 ? length : buffer.AsSpan(0, length).IndexOfAny("\r\n"u8);
            if (end >= 0) return Encoding.UTF8.GetString(buffer, 0, end);
        }
        return null;
    }

    private async Task Write(Utf8JsonWriter json, string? query)
    {
        switch (query)
        {
            case null:
                json.WriteString("reason", $"a query has at most {MaxQueryBytes} bytes.");
                break;
            case AdminQueryNames.Node:
                json.WriteString("name", _node.Name);
                json.WriteString("address", _node.Address);
                json.WriteString("config", _node.TlsFile);
                json.WriteString("store", _node.StorePath);
                json.WriteStartObject("settings");
                foreach (var (key, value) in _node.SharedSettings) json.WriteString(key, value);
                json.WriteEndObject();
                break;
            case AdminQueryNames.Peers:
                AdminJson.WritePeers(json, await _node.Flood.PeersAsync().ConfigureAwait(false));
                break;
            case AdminQueryNames.Nodes:
                AdminJson.WriteNodes(json, await _node.Flood.NodesAsync().ConfigureAwait(false));
                break;
            case AdminQueryNames.Groups:
                var groups = await _node.Flood.GetGroupsAsync(_end.Token).ConfigureAwait(false);
                AdminJson.WriteGroups(json, groups, _node.Flood.StateOf<JobCounter>());
                break;
            case var _ when query.Split(' ')[0] == AdminQueryNames.Topics:
                var find = query[AdminQueryNames.Topics.Length..].Trim();
                AdminJson.WriteTopics(json, await TopicView.ReadAsync(_node.Flood, find).ConfigureAwait(false));
                break;
            case var _ when query.Split('?')[0] is var name && PagedLists.ByName.TryGetValue(name, out var read):
                (await read(_node.Flood, new ListQuery(query[name.Length..]), _end.Token).ConfigureAwait(false))(json);
                break;
            case var _ when query.Split('?')[0] == AdminQueryNames.JobStatus:
                var parameters = new ListQuery(query[AdminQueryNames.JobStatus.Length..]);
                (await JobStatusView.ReadAsync(_node.Flood, parameters, _end.Token).ConfigureAwait(false))(json);
                break;
            case AdminQueryNames.Stats:
                NodeStateJsonWriter.Stats(json, await _node.Flood.StatsAsync().ConfigureAwait(false));
                break;
            case AdminQueryNames.Data:
                NodeStateJsonWriter.Data(json, await _node.Flood.DataAsync().ConfigureAwait(false));
                break;
        }
    }
}
