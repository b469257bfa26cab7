using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using FloodActors.Diagnostics;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>
/// Sends queries to a running node. A local node of the current user is reached through its admin socket, and any other
/// node through its dashboard URL. If the user gives only the HOST:PORT at which a node accepts peers, the client
/// starts a short-lived node that connects there. That node can answer only the queries for keyed values and for a
/// job's status.
/// </summary>
internal sealed class NodeClient
{
    private readonly Func<string, Task<JsonDocument>> _query;
    private readonly string _name;

    private NodeClient(string name, Func<string, Task<JsonDocument>> ask) => (_name, _query) = (name, ask);

    private TimeSpan Timeout { get; init; } = JsonResponseReader.Timeout;

    /// <summary>Resolves the node to query.</summary>
    /// <param name="selector">
    /// A name, address, port or URL. Null selects the only local node, or else <c>FLOOD_PEER</c>.
    /// </param>
    /// <param name="postedJson">The body of a request that changes something, if the selector is a URL.</param>
    /// <exception cref="HostException">No node or several nodes match.</exception>
    public static async Task<NodeClient> FindAsync(string? selector, string? postedJson = null)
    {
        if (DashboardClient.IsUrl(selector, out var url)) return ForDashboard(url, postedJson);
        var local = await LocalNodeFinder.FindAsync(selector);
        if (selector is null && local.Count != 1) selector = VerbOptions.PeersOfEnvironment()?[0];
        if (DashboardClient.IsUrl(selector, out url)) return ForDashboard(url);
        if (selector is not null && NodeOptions.ProblemWith(selector) is null && local.Matching(selector).Count == 0)
            return new NodeClient(selector, route => QueryByJoiningAsync(selector, route, local.SilentNote));
        var node = local.Select(selector) ?? throw HostException.Failed(
            $"no node of this user runs on this machine.{LocalNodeFinder.HostlessNote} Start a node, or pass the "
                + "dashboard URL of a node that was started with --http: --node http://HOST:PORT");
        return new NodeClient(node.Name, route => QueryLocalAsync(node, route));
    }

    /// <summary>Finds a node like <see cref="FindAsync"/>, and queries it once.</summary>
    public static async Task<JsonDocument> QueryAsync(string? selector, string route, string? postedJson = null) =>
        await (await FindAsync(selector, postedJson)).QueryAsync(route);

    /// <summary>
    /// Runs one of the <see cref="OperatorActions"/> at a dashboard URL, or else by joining the flood briefly.
    /// </summary>
    public static async Task<JsonDocument> ChangeAsync(string? selector, string action, Action<Utf8JsonWriter> fields)
    {
        var request = NodeStateJsonWriter.ObjectOf(fields);
        if (selector is null && (await LocalNodeFinder.FindAsync(null)).Count != 1)
            selector = VerbOptions.PeersOfEnvironment()?[0];
        if (DashboardClient.IsUrl(selector, out _))
            return await QueryAsync(selector, action, Encoding.UTF8.GetString(request.Span));
        try
        {
            var done = await TransientNode.RunAsync(selector, node => OperatorActions.RunAsync(node, action, request));
            return JsonDocument.Parse(NodeStateJsonWriter.ObjectOf(done.Write));
        }
        catch (ArgumentException e)
        {
            throw HostException.Usage(ExceptionFormatter.Of(e));
        }
        catch (Exception e) when (e is KeyNotFoundException or TimeoutException or FloodDurabilityException)
        {
            throw HostException.Failed(e.Message);
        }
    }

    private static NodeClient ForDashboard(Uri url, string? postedJson = null)
    {
        var dashboard = new DashboardClient(url);
        return new NodeClient(dashboard.Url.ToString(), route => dashboard.QueryAsync(route, postedJson))
        {
            Timeout = DashboardClient.TimeoutOf(postedJson),
        };
    }

    private static async Task<JsonDocument> QueryLocalAsync(LocalNodeInfo node, string route)
    {
        var answer = await LocalNodeFinder.QueryAsync(node.Socket, route);
        if (!answer.RootElement.TryGetProperty("reason", out var reason)) return answer;
        throw answer.RootElement.TryGetProperty("invalid", out _) ? HostException.Usage($"{reason}")
            : answer.RootElement.TryGetProperty("notFound", out _) ? HostException.Failed($"{reason}")
            : HostException.Failed($"{node.Name} cannot answer now: {reason}");
    }

    /// <exception cref="HostException">The node does not respond.</exception>
    public async Task<JsonDocument> QueryAsync(string route)
    {
        try
        {
            return await _query(route);
        }
        catch (Exception e)
            when (e is SocketException or IOException or JsonException or HttpRequestException
                or OperationCanceledException)
        {
            var reason = e switch
            {
                OperationCanceledException => $"timed out after {Timeout.TotalSeconds:0} s.",
                HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError } => e.Message,
                HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } =>
                    $"the TLS handshake failed: {ExceptionText.WithCauses(e)}",
                HttpRequestException => "it is not a node's dashboard URL (see --http).",
                _ => e.Message,
            };
            throw HostException.Failed($"{_name} does not answer: {reason}");
        }
    }

    /// <summary>
    /// Answers a query by starting a short-lived node that connects to the address. This works for keyed values,
    /// because every node replicates them all. It also works for a job's status: the short-lived node has no store, so
    /// it forwards that query to a peer that has one.
    /// </summary>
    private static async Task<JsonDocument> QueryByJoiningAsync(string address, string route, string silentNote)
    {
        if (route.Split('?') is [AdminQueryNames.JobStatus, var query])
            return JsonDocument.Parse(NodeStateJsonWriter.ObjectOf(await TransientNode.RunAsync(
                address, flood => JobStatusView.ReadAsync(flood, new ListQuery(query), CancellationToken.None),
                JsonResponseReader.Timeout)));
        if (route != AdminQueryNames.Data)
            throw HostException.Usage(
                $"{address} is not one of your local nodes.{LocalNodeFinder.HostlessNote} Other nodes answer this "
                    + "query only at their dashboard URL (see --http): --node http://HOST:PORT"
                    + $"{(silentNote.Length > 0 ? "." : "")}{silentNote}");
        var data = await TransientNode.RunAsync(address, flood => flood.DataAsync(), JsonResponseReader.Timeout);
        return JsonDocument.Parse(NodeStateJsonWriter.ObjectOf(json => NodeStateJsonWriter.Data(json, data)));
    }
}
