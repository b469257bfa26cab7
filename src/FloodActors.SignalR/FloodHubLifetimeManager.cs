using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace FloodActors.SignalR;

/// <summary>
/// Translates SignalR's calls into envelopes for the hub's <see cref="HubBackplane"/>. The exceptions of client
/// results have the types and messages that SignalR's specification for lifetime managers requires.
/// </summary>
internal sealed class FloodHubLifetimeManager<THub> : HubLifetimeManager<THub>, IDisposable
    where THub : Hub
{
    private const int MaxTopicBytes = 128;

    private readonly FloodSignalROptions _options;
    private readonly HubMessageSerializer _protocols;
    private readonly ILogger _logger;

    public FloodHubLifetimeManager(
        IServiceProvider services, IOptions<FloodSignalROptions> options, IHubProtocolResolver protocols,
        IOptions<HubOptions> globalOptions, IOptions<HubOptions<THub>> hubOptions, ILoggerFactory loggers)
    {
        _options = options.Value;
        _protocols = new(protocols, hubOptions.Value.SupportedProtocols ?? globalOptions.Value.SupportedProtocols);
        _logger = loggers.CreateLogger("FloodActors.SignalR");
        Backplane = new(FloodOf(services, _options.FloodName), TopicOf(_options.TopicPrefix), _logger);
    }

    public HubBackplane Backplane { get; }

    public override async Task OnConnectedAsync(HubConnectionContext connection)
    {
        await Backplane.Ready.ConfigureAwait(false);
        Backplane.Connections.Add(new(connection, _options.MaxQueuedBytesPerConnection, _logger, TimeProvider.System));
    }

    public override Task OnDisconnectedAsync(HubConnectionContext connection)
    {
        Backplane.Connections.Remove(connection.ConnectionId)?.StopSending();
        return Task.CompletedTask;
    }

    public override Task SendAllAsync(
        string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(BackplaneOperation.SendAll, [], [], methodName, args, cancellationToken);

    public override Task SendAllExceptAsync(
        string methodName, object?[] args, IReadOnlyList<string> excludedConnectionIds,
        CancellationToken cancellationToken = default) =>
        SendAsync(BackplaneOperation.SendAll, [], excludedConnectionIds, methodName, args, cancellationToken);

    /// <summary>
    /// Waits for the write if the client is on this server. As without scale-out, the client then exerts backpressure
    /// on a hub method that sends to its caller in a loop.
    /// </summary>
    public override Task SendConnectionAsync(
        string connectionId, string methodName, object?[] args, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        if (Backplane.Connections.Find(connectionId) is not { } client)
            return SendConnectionsAsync([connectionId], methodName, args, cancellationToken);
        if (cancellationToken.IsCancellationRequested) return Task.FromCanceled(cancellationToken);
        var payloads = HubMessageSerializer.Serialize(new InvocationMessage(methodName, args), client.Context.Protocol);
        return client.SendAsync(new(payloads)).WaitAsync(cancellationToken);
    }

    public override Task SendConnectionsAsync(
        IReadOnlyList<string> connectionIds, string methodName, object?[] args,
        CancellationToken cancellationToken = default) =>
        SendAsync(BackplaneOperation.SendConnections, connectionIds, [], methodName, args, cancellationToken);

    public override Task SendGroupAsync(
        string groupName, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(BackplaneOperation.SendGroups, Group(groupName), [], methodName, args, cancellationToken);

    public override Task SendGroupsAsync(
        IReadOnlyList<string> groupNames, string methodName, object?[] args,
        CancellationToken cancellationToken = default) =>
        SendAsync(BackplaneOperation.SendGroups, groupNames, [], methodName, args, cancellationToken);

    public override Task SendGroupExceptAsync(
        string groupName, string methodName, object?[] args, IReadOnlyList<string> excludedConnectionIds,
        CancellationToken cancellationToken = default) =>
        SendAsync(
            BackplaneOperation.SendGroups, Group(groupName), excludedConnectionIds, methodName, args,
            cancellationToken);

    public override Task SendUserAsync(
        string userId, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(BackplaneOperation.SendUsers, [userId], [], methodName, args, cancellationToken);

    public override Task SendUsersAsync(
        IReadOnlyList<string> userIds, string methodName, object?[] args,
        CancellationToken cancellationToken = default) =>
        SendAsync(BackplaneOperation.SendUsers, userIds, [], methodName, args, cancellationToken);

    public override Task AddToGroupAsync(
        string connectionId, string groupName, CancellationToken cancellationToken = default) =>
        SetMembershipAsync(connectionId, groupName, isMember: true, cancellationToken);

    public override Task RemoveFromGroupAsync(
        string connectionId, string groupName, CancellationToken cancellationToken = default) =>
        SetMembershipAsync(connectionId, groupName, isMember: false, cancellationToken);

    public override async Task<T> InvokeConnectionAsync<T>(
        string connectionId, string methodName, object?[] args, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        var invocation = new InvocationMessage(Backplane.NextRequestId(), methodName, args);
        try
        {
            cancellationToken.ThrowIfCancellationRequested();
            var completion = await (Backplane.Connections.Find(connectionId) is { } client
                ? InvokeLocalAsync(client, invocation, typeof(T), cancellationToken)
                : InvokeRemoteAsync(connectionId, invocation, typeof(T), cancellationToken)).ConfigureAwait(false);
            return completion.HasResult ? (T)completion.Result! : throw new HubException(completion.Error);
        }
        catch (OperationCanceledException e) when (cancellationToken.IsCancellationRequested)
        {
            throw new HubException("Invocation canceled by the server.", e);
        }
    }

    /// <summary>
    /// SignalR calls this method on the client's server. Its specification also lets the calling server be given the
    /// result, in which case the client's server must release the invocation.
    /// </summary>
    public override Task SetConnectionResultAsync(string connectionId, CompletionMessage result)
    {
        if (result.InvocationId is { } id && Backplane.Requests.IsPending(id, connectionId))
        {
            Backplane.Requests.OnReply(
                new(BackplaneOperation.Reply) { RequestId = id, Payloads = [_protocols.Serialize(result)[0]] });
            return Backplane.NotifyAsync(new(BackplaneOperation.CancelInvoke) { RequestId = id });
        }

        Backplane.Invocations.Complete(connectionId, result);
        return Task.CompletedTask;
    }

    public override bool TryGetReturnType(string invocationId, [NotNullWhen(true)] out Type? type) =>
        (type = Backplane.Invocations.ResultTypeOf(invocationId)) is not null;

    public void Dispose() => Backplane.Dispose();

    private static Flood FloodOf(IServiceProvider services, string name) =>
        (name == Flood.DefaultName ? services.GetService<Flood>() : services.GetKeyedService<Flood>(name))
        ?? throw new FloodConfigurationException(
            $"AddFloodBackplane needs the flood '{UntrustedTextSanitizer.Escape(name)}', which is not registered. "
            + "Add the package FloodActors.Hosting and this line:\n"
            + "builder.Services.AddFloodNode(builder.Configuration.GetSection(\"Flood\"));\n"
            + "If the application already calls WithFlood, add this line instead:\n"
            + $"builder.Services.AddFlood(\"{name}\");");

    private static string TopicOf(string prefix)
    {
        // Unlike FullName, ToString omits the assembly versions of type arguments, which differ during an upgrade.
        var hub = typeof(THub).ToString();
        return Encoding.UTF8.GetByteCount($"{prefix}.{hub}") <= MaxTopicBytes
            ? $"{prefix}.{hub}"
            : $"{prefix}.{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(hub)), 0, 16)}";
    }

    private static string[] Group(string groupName) =>
        [groupName ?? throw new ArgumentNullException(nameof(groupName))];

    /// <summary>As with SignalR's own lifetime managers, a null in a list of ids matches no connection.</summary>
    private static IReadOnlyList<string> WithoutNulls(IReadOnlyList<string> ids) =>
        ids.Contains(null) ? [.. ids.OfType<string>()] : ids;

    private Task SendAsync(
        BackplaneOperation kind, IReadOnlyList<string> targets, IReadOnlyList<string> excluded, string method,
        object?[] args, CancellationToken cancellation)
    {
        if (cancellation.IsCancellationRequested) return Task.FromCanceled(cancellation);
        var payloads = _protocols.Serialize(new InvocationMessage(method, args));
        return Backplane.SendAsync(
            new(kind)
            {
                Targets = WithoutNulls(targets), ExcludedConnections = WithoutNulls(excluded), Payloads = payloads,
            },
            cancellation);
    }

    /// <summary>Changes a group membership. As without scale-out, an unknown connection is silently ignored.</summary>
    private Task SetMembershipAsync(
        string connectionId, string groupName, bool isMember, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        ArgumentNullException.ThrowIfNull(groupName);
        if (Backplane.Connections.TrySetMembership(connectionId, groupName, isMember)) return Task.CompletedTask;
        var kind = isMember ? BackplaneOperation.AddToGroup : BackplaneOperation.RemoveFromGroup;
        return Backplane.RequestAsync(
            new(kind) { RequestId = Backplane.NextRequestId(), Targets = [connectionId], Text = groupName },
            cancellation);
    }

    private async Task<CompletionMessage> InvokeLocalAsync(
        BufferedClientConnection client, InvocationMessage invocation, Type resultType, CancellationToken cancellation)
    {
        var message = new OutgoingHubMessage(HubMessageSerializer.Serialize(invocation, client.Context.Protocol));
        return await Backplane.Invocations.InvokeAsync(
                client, invocation.InvocationId!, message, resultType, cancellation).ConfigureAwait(false)
            ?? throw new IOException($"Connection '{client.Id}' disconnected.");
    }

    private async Task<CompletionMessage> InvokeRemoteAsync(
        string connectionId, InvocationMessage invocation, Type resultType, CancellationToken cancellation)
    {
        var request = new BackplaneEnvelope(BackplaneOperation.Invoke)
        {
            RequestId = invocation.InvocationId!,
            Targets = [connectionId],
            Payloads = _protocols.Serialize(invocation),
        };
        BackplaneEnvelope? reply = null;
        try
        {
            reply = await Backplane.RequestAsync(request, cancellation).ConfigureAwait(false);
        }
        finally
        {
            // The client's server would otherwise keep the invocation until the client answers or disconnects.
            if (reply is null)
                _ = Backplane.NotifyAsync(new(BackplaneOperation.CancelInvoke) { RequestId = request.RequestId });
        }

        return reply switch
        {
            null => throw new IOException(
                $"Connection '{UntrustedTextSanitizer.Escape(connectionId)}' does not exist."),
            { Payloads: [var payload] } => _protocols.ParseCompletion(payload, resultType),
            _ => throw new HubException(reply.Text),
        };
    }
}
