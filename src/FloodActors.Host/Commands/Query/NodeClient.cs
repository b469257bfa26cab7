using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using FloodActors.Diagnostics;
using FloodActors.Hosting.Admin;
using Parameters = (string Name, object? Value)[];

namespace FloodActors.Host.Commands;

/// <summary>
/// Sends queries to a running node. A local node of the current user is reached through its admin socket, and any other
/// node through its dashboard URL. If the user gives only the HOST:PORT at which a node accepts peers, the client
/// starts a short-lived node that connects there. That node can answer only the queries for keyed values and for a
/// job's status.
/// </summary>
internal sealed class NodeClient
{
    private readonly Func<OperatorQuery, Parameters, Task<ReadOnlyMemory<byte>>> _query;
    private readonly string _name;

    private NodeClient(string name, Func<OperatorQuery, Parameters, Task<ReadOnlyMemory<byte>>> ask) =>
        (_name, _query) = (name, ask);

    private bool IsDashboard { get; init; }

    /// <summary>Resolves the node to query.</summary>
    /// <param name="selector">
    /// A name, address, port or URL. Null selects the only local node, or else <c>FLOOD_PEER</c>.
    /// </param>
    /// <exception cref="HostException">No node or several nodes match.</exception>
    public static async Task<NodeClient> FindAsync(string? selector)
    {
        if (DashboardClient.IsUrl(selector, out var url)) return ForDashboard(new(url));
        var local = await LocalNodeFinder.FindAsync(selector);
        if (selector is null && local.Count != 1) selector = VerbOptions.PeersOfEnvironment()?[0];
        if (DashboardClient.IsUrl(selector, out url)) return ForDashboard(new(url));
        if (selector is not null && NodeOptions.ProblemWith(selector) is null && local.Matching(selector).Count == 0)
            return new(selector, (query, values) => QueryByJoiningAsync(selector, query, values, local.SilentNote));
        var node = local.Select(selector) ?? throw HostException.Failed(
            $"no node of this user runs on this machine.{LocalNodeFinder.HostlessNote} Start a node, or pass the "
                + "dashboard URL of a node that was started with --http: --node http://HOST:PORT");
        return new(node.Name, (query, values) => QueryLocalAsync(node, query, values));
    }

    /// <summary>Finds a node like <see cref="FindAsync"/>, and queries it once.</summary>
    public static async Task<NodeAnswer<T>> QueryAsync<T>(
        string? selector, OperatorQuery query, params Parameters parameters) =>
        await (await FindAsync(selector)).QueryAsync<T>(query, parameters);

    /// <summary>Posts a request to a route of a dashboard URL.</summary>
    public static Task<NodeAnswer<T>> PostAsync<T>(Uri url, string route, ActionJson request)
    {
        var (dashboard, body) = (new DashboardClient(url), Encoding.UTF8.GetString(AdminJson.BytesOf(request).Span));
        return ForDashboard(dashboard)
            .ReadAsync<T>(dashboard.QueryAsync(route, body), typeof(T), DashboardClient.TimeoutOf(body));
    }

    /// <summary>
    /// Runs one of the <see cref="OperatorActions"/> at a dashboard URL, or else by joining the flood briefly.
    /// </summary>
    public static async Task<NodeAnswer<T>> ChangeAsync<T>(string? selector, string action, ActionJson request)
    {
        if (selector is null && (await LocalNodeFinder.FindAsync(null)).Count != 1)
            selector = VerbOptions.PeersOfEnvironment()?[0];
        if (DashboardClient.IsUrl(selector, out var url)) return await PostAsync<T>(url, action, request);
        try
        {
            var result = await TransientNode.RunAsync(
                selector, node => OperatorActions.RunAsync(node, action, AdminJson.BytesOf(request)));
            return new((T)result, AdminJson.BytesOf(result));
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

    /// <typeparam name="T">The query's <see cref="OperatorQuery.AnswerType"/>, or an interface of it.</typeparam>
    /// <exception cref="HostException">The node does not respond.</exception>
    public Task<NodeAnswer<T>> QueryAsync<T>(OperatorQuery query, params Parameters parameters) =>
        ReadAsync<T>(_query(query, parameters), query.AnswerType, JsonResponseReader.Timeout);

    private static NodeClient ForDashboard(DashboardClient dashboard) =>
        new($"{dashboard.Url}", (query, values) => dashboard.QueryAsync(query.Name + QueryStringOf(values)))
        {
            IsDashboard = true,
        };

    private static string QueryStringOf(Parameters parameters) => string.Concat(
        parameters.Where(one => one.Value is not null)
            .Select((one, index) => $"{(index == 0 ? '?' : '&')}{one.Name}={Uri.EscapeDataString($"{one.Value}")}"));

    private static async Task<ReadOnlyMemory<byte>> QueryLocalAsync(
        LocalNodeInfo node, OperatorQuery query, Parameters parameters)
    {
        // The previous release's socket takes this query's text only after a space.
        var rest = query == OperatorQueries.Topics && parameters is [(_, { } text)]
            ? $" {text}" : QueryStringOf(parameters);
        var answer = await LocalNodeFinder.QueryAsync(node.Socket, query.Name + rest);
        return AdminJson.TryRead<ErrorJson>(answer.Span) switch
        {
            { Reason: { } reason, Invalid: true } => throw HostException.Usage(reason),
            { Reason: { } reason, NotFound: true } => throw HostException.Failed(reason),
            { Reason: { } reason } => throw HostException.Failed($"{node.Name} cannot answer now: {reason}"),
            _ => answer,
        };
    }

    private async Task<NodeAnswer<T>> ReadAsync<T>(Task<ReadOnlyMemory<byte>> response, Type type, TimeSpan timeout)
    {
        try
        {
            var json = await response;
            return new((T)AdminJson.Read(json.Span, type), json);
        }
        catch (Exception e)
            when (e is SocketException or IOException or JsonException or HttpRequestException
                or OperationCanceledException)
        {
            var reason = e switch
            {
                OperationCanceledException => $"timed out after {timeout.TotalSeconds:0} s.",
                JsonException when IsDashboard => $"{DashboardClient.NotADashboard}, or it requires a login.",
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
    private static async Task<ReadOnlyMemory<byte>> QueryByJoiningAsync(
        string address, OperatorQuery query, Parameters parameters, string silentNote)
    {
        if (query != OperatorQueries.Data && query != OperatorQueries.JobStatus)
            throw HostException.Usage(
                $"{address} is not one of your local nodes.{LocalNodeFinder.HostlessNote} Other nodes answer this "
                    + "query only at their dashboard URL (see --http): --node http://HOST:PORT"
                    + $"{(silentNote.Length > 0 ? "." : "")}{silentNote}");
        return AdminJson.BytesOf(await TransientNode.RunAsync(
            address, flood => query.ReadAsync(new(flood), new(QueryStringOf(parameters)), CancellationToken.None),
            JsonResponseReader.Timeout));
    }
}
