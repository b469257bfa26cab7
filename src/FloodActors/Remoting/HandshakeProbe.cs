using System.Net;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using FloodActors.Actors;
using FloodActors.Remoting.Sockets;
using Google.Protobuf;

namespace FloodActors.Remoting;

/// <summary>
/// Asks the actor system at an address which address it advertises. The probe exchanges Akka's handshake on a separate
/// connection and under a name of its own, so the remote system never takes it for a connection from this system.
/// </summary>
/// <remarks>
/// <see cref="FloodTransport"/> answers a probe with <see cref="Reply"/>, without involving Akka. With Akka's own
/// transport, Akka answers with its own handshake.
/// </remarks>
internal sealed class HandshakeProbe(Transport tcp, Address own, ILoggingAdapter log)
{
    /// <summary>The system name that marks a handshake as a probe. Akka allows no such name.</summary>
    public const string SystemName = "_flood-probe";

    /// <summary>DotNetty can hold the first frame after a TLS handshake until more data arrives.</summary>
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromMilliseconds(250);

    private readonly TimeSpan _timeout = tcp.Config.GetTimeSpan("connection-timeout", TimeSpan.FromSeconds(15));
    private readonly ulong _uid = RandomId.Next();

    public ByteString Reply => AkkaPdu.Handshake(own, _uid);

    /// <summary>
    /// The address that a probe announces. It is not this system's, because an earlier hardened node would reserve that
    /// host and port for the probe, and refuse this system's connection.
    /// </summary>
    private Address Origin => new(own.Protocol, SystemName, $"probe-{_uid:x}.invalid", own.Port);

    /// <summary>True if another system advertises this one's address on a host. This machine is not probed.</summary>
    public async Task<bool> IsSharedAsync(string host)
    {
        try
        {
            var hosts = await Dns.GetHostAddressesAsync(host).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return !hosts.Except(LocalAddresses.All()).All(IPAddress.IsLoopback)
                && await ReachesAnotherAsync(host).ConfigureAwait(false);
        }
        // A node behind NAT often cannot reach its own public address.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            log.Debug("No node answers at this node's port on {Host}: {Reason}", host, e.Message);
            // DotNetty validates a certificate against the dialled IP address, so a node with the shared name fails.
            return tcp is not SocketTransport && IPAddress.IsValid(host) && !IPAddress.IsValid(own.Host)
                && DialResult.IsTlsFailure(e.Message);
        }
    }

    /// <summary>Connects to a host, by default the advertised one. Returns true if another system has this address.
    /// </summary>
    public async Task<bool> ReachesAnotherAsync(string? host = null)
    {
        var address = EndpointResolver.AddressOf(own.Protocol, own.System, host ?? own.Host!, own.Port!.Value);
        var connecting = tcp is SocketTransport sockets ? sockets.Associate(own, address.Host) : tcp.Associate(address);
        var (advertised, isSelf) = await AskAsync(address, connecting).ConfigureAwait(false);
        return !isSelf && own.Equals(advertised.WithProtocol(own.Protocol));
    }

    /// <summary>Returns the address that the system at an address advertises, and whether it is this system.</summary>
    /// <exception cref="Exception">The connection failed, or no actor system answered.</exception>
    public Task<(Address Advertised, bool IsSelf)> AskAsync(Address address) =>
        AskAsync(address, tcp.Associate(address.WithProtocol(own.Protocol)));

    private async Task<(Address Advertised, bool IsSelf)> AskAsync(Address address, Task<AssociationHandle> connecting)
    {
        var connection = await connecting.ConfigureAwait(false);
        try
        {
            var listener = new ReplyListener();
            connection.ReadHandlerSource.TrySetResult(listener);
            connection.Write(AkkaPdu.Handshake(Origin, _uid));
            var reply = listener.Reply.Task;
            for (var waited = TimeSpan.Zero; waited < _timeout && !reply.IsCompleted; waited += HeartbeatInterval)
            {
                if (waited > TimeSpan.Zero) connection.Write(AkkaPdu.Heartbeat);
                await ((Task)reply.WaitAsync(HeartbeatInterval)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            if (reply is not { IsCompleted: true, Result: ({ } advertised, var uid) })
                throw new InvalidAssociationException(
                    $"{address.Host}:{address.Port} accepted the connection, but did not answer Akka's handshake"
                    + (reply.IsCompleted ? DialResult.ClosedProbeHint : ""));
            return (advertised, uid == _uid || uid == (ulong)AddressUidExtension.Uid(tcp.System));
        }
        finally
        {
            // Akka logs a warning about a connection that ends without this notice.
            connection.Write(AkkaPdu.Shutdown);
            connection.Disassociate("the probe has ended", log);
        }
    }

    private sealed class ReplyListener : IHandleEventListener
    {
        public TaskCompletionSource<(Address? Advertised, ulong Uid)> Reply { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Notify(IHandleEvent ev) => Reply.TrySetResult(
            ev is InboundPayload reply && AkkaPdu.TryReadOrigin(reply.Payload.Span, out var origin, out var uid)
                ? (origin, uid) : default);
    }
}
