using System.Net;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using FloodActors.Actors;
using Google.Protobuf;

namespace FloodActors.Remoting;

/// <summary>
/// Finds out whether another system answers at this system's advertised address, and advertises it too. Akka never
/// dials its own address, so the probe exchanges Akka's handshake on a separate connection.
/// </summary>
/// <remarks>
/// <see cref="HandshakeInspectingAssociation"/> answers a probe with <see cref="Reply"/>, without involving Akka. On an
/// earlier release, Akka answers with its own handshake.
/// </remarks>
internal sealed class OwnAddressProbe(Transport tcp, Address own, ILoggingAdapter log)
{
    /// <summary>The system name that marks a handshake as a probe. Akka allows no such name.</summary>
    public const string SystemName = "_flood-probe";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    private readonly ulong _uid = RandomId.Next();

    public ByteString Reply => AkkaPdu.Handshake(own, _uid);

    /// <summary>Probes the address, unless it resolves only to this machine.</summary>
    public async Task<bool> IsSharedAsync()
    {
        try
        {
            var hosts = await Dns.GetHostAddressesAsync(own.Host!).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return !hosts.Except(LocalAddresses.All()).All(IPAddress.IsLoopback)
                && await ReachesAnotherAsync().ConfigureAwait(false);
        }
        // A node behind NAT often cannot reach its own public address.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            log.Debug("No node answers at this node's address {Address}: {Reason}", own, e.Message);
            return false;
        }
    }

    /// <summary>Connects to the address, and returns true if another system announces it.</summary>
    public async Task<bool> ReachesAnotherAsync()
    {
        var connection = await tcp.Associate(own).ConfigureAwait(false);
        try
        {
            var listener = new ReplyListener(own, _uid);
            connection.ReadHandlerSource.TrySetResult(listener);
            connection.Write(AkkaPdu.Handshake(own.WithSystem(SystemName), _uid));
            return await listener.IsShared.Task.WaitAsync(Timeout).ConfigureAwait(false);
        }
        finally
        {
            connection.Disassociate("the probe has ended", log);
        }
    }

    private sealed class ReplyListener(Address own, ulong ownUid) : IHandleEventListener
    {
        public TaskCompletionSource<bool> IsShared { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Notify(IHandleEvent ev) => IsShared.TrySetResult(
            ev is InboundPayload reply && AkkaPdu.TryReadOrigin(reply.Payload.Span, out var origin, out var uid)
            && uid != ownUid && own.Equals(origin?.WithProtocol(own.Protocol)));
    }
}
