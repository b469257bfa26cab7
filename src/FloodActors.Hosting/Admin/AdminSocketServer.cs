using System.Net.Sockets;
using System.Text;

namespace FloodActors.Hosting.Admin;

/// <summary>
/// The read-only admin socket through which the CLI queries a running node. A client sends one line with the name
/// of one of the <see cref="OperatorQueries"/>, and receives the same JSON object as over HTTP. A query string may
/// follow the name, or a space and the text to find.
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
            var answer = await Answer(query).ConfigureAwait(false);
            await AdminJson.WriteAsync(stream, answer, _end.Token).ConfigureAwait(false);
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

    /// <summary>Returns the record that answers a line. An unknown query gets an empty object.</summary>
    private async Task<object> Answer(string? line)
    {
        if (line is null) return new ErrorJson($"a query has at most {MaxQueryBytes} bytes.");
        var name = line.Split('?', ' ')[0];
        if (OperatorQueries.Find(name) is not { } query) return new ErrorJson(Reason: null);
        var rest = line[name.Length..];
        var parameters = new ListQuery(rest.StartsWith(' ') ? $"find={Uri.EscapeDataString(rest.Trim())}" : rest);
        try
        {
            return await query.ReadAsync(_node, parameters, _end.Token).ConfigureAwait(false);
        }
        catch (ArgumentException e)
        {
            return new ErrorJson(ExceptionFormatter.Of(e), Invalid: true);
        }
        catch (KeyNotFoundException e)
        {
            return new ErrorJson(e.Message, NotFound: true);
        }
        catch (Exception e) when (
            e is (InvalidOperationException and not ObjectDisposedException) or FloodStoreException)
        {
            // The node cannot answer now, for example because its disk is full.
            return new ErrorJson(e.Message);
        }
    }
}
