using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using FloodActors.Remoting;
using FloodActors.Tests.Actors;
using Google.Protobuf;

namespace FloodActors.Tests.Sockets;

/// <summary>
/// A connection attempt that the remote node gave up on may still arrive, and Akka then stops reading that node's other
/// connections. While a node is being replaced, its old process (incarnation) gives up on attempts repeatedly, which
/// must not affect the connections of the new process at the same address.
/// </summary>
public sealed class TwoIncarnationsTests : IAsyncLifetime
{
    private static readonly Address s_other = new("tcp", "flood", "127.0.0.1", 1);

    private static readonly ByteString s_message = Within(AkkaPdu.Payload, Within(
        AkkaPdu.Envelope, Within(AkkaPdu.Recipient, Within(AkkaPdu.RefPath, ByteString.CopyFromUtf8("/user/a")))));

    private readonly TestNode _node = TestNode.Start("node", $"{FloodRemoting.Config()}");
    private readonly ManualClock _clock = new();
    private int _lastPort = 1; // handles with the same addresses are equal, so each dial needs its own local port

    public TwoIncarnationsTests() => Connections.Clock = _clock;

    private ILoggingAdapter Log => Logging.GetLogger(_node.System, nameof(TwoIncarnationsTests));

    private RemoteConnectionRegistry Connections => TransportFastPath.Of(_node.System).Connections;

    [Fact]
    public void Aborted_connect_from_a_peers_old_process_does_not_close_connections_to_its_new_process()
    {
        var (old, next) = (Connect(uid: 1), Connect(uid: 2));
        Connections.OnDialAbandoned(s_other, uid: 1, Log);
        Assert.Equal((true, false), (old.HasEnded, next.HasEnded));
    }

    /// <summary>
    /// Akka handles the abandoned inbound connection only once its own outbound connection is answered, and then reads
    /// neither. The outbound connection must therefore be closed too.
    /// </summary>
    [Fact]
    public void Pending_outbound_connection_is_closed_when_the_same_remote_process_aborts_its_own_connect()
    {
        var began = Connections.Version;
        Connections.OnDialAbandoned(s_other, uid: 1, Log);
        Assert.True(Connect(uid: 1, began).HasEnded);
        Assert.False(Connect(uid: 2, began).HasEnded);
        Assert.False(Connect(uid: 1, Connections.Version).HasEnded);
    }

    /// <summary>Akka would otherwise retry the handshake until its timeout, and ignore the disconnect.</summary>
    [Fact]
    public void Handshake_counts_as_written_if_the_connection_has_closed_but_not_reported_it_yet()
    {
        var closed = new FakeAssociationHandle(s_other.WithPort(2), s_other) { HasEnded = true };
        Assert.True(Inspect(closed, Connections.Version).Write(Handshake(uid: 1)));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Heartbeat_closes_an_old_outbound_connection_only_if_Akka_has_never_used_it(bool isUsed)
    {
        var clock = new ManualClock();
        Connections.Clock = clock;
        var connection = Open(new FakeAssociationHandle(s_other.WithPort(2), s_other), uid: 1, Connections.Version);
        connection.Write(AkkaPdu.Heartbeat);
        Assert.True(connection.IsOpen);

        // A link's traffic does not show that Akka reads the connection.
        connection.WriteDirectly(s_message);
        if (isUsed) connection.Write(s_message);
        clock.Now += HandshakeInspectingAssociation.UnusedDialTimeout;
        connection.Write(AkkaPdu.Heartbeat);
        Assert.Equal(isUsed, connection.IsOpen);
    }

    /// <summary>Both are normal when two systems have dialled each other.</summary>
    [Fact]
    public void Acknowledgements_and_link_traffic_on_a_superseded_connection_do_not_close_it()
    {
        var first = Open(new FakeAssociationHandle(s_other.WithPort(9), s_other), uid: 1, Connections.Version);
        var second = Connect(uid: 1);
        first.Write(Within(AkkaPdu.Payload, Within(field: 1, ByteString.Empty)));
        first.WriteDirectly(s_message);
        Assert.Equal((true, false), (first.IsOpen, second.HasEnded));

        first.Write(s_message);
        Assert.Equal((false, true), (first.IsOpen, second.HasEnded));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Only_an_outbound_association_adopts_a_dial(bool isInbound)
    {
        var dial = Dial(uid: 1);
        PublishAssociated(isInbound);
        Assert.Equal(!isInbound, SurvivesTimeout(dial));
    }

    [Fact]
    public void Association_adopts_neither_a_dial_to_the_old_process_nor_a_later_dial()
    {
        var (old, next) = (Dial(uid: 1), Dial(uid: 2));
        PublishAssociated(isInbound: false);
        var later = Dial(uid: 3);
        Assert.Equal((false, true, false), (SurvivesTimeout(old), SurvivesTimeout(next), SurvivesTimeout(later)));
    }

    [Fact]
    public void Association_of_a_dial_that_has_ended_does_not_adopt_an_abandoned_dial()
    {
        var (abandoned, ended) = (Dial(uid: 1), Dial(uid: 1));
        ended.Disassociate("the connection was lost", Log);
        PublishAssociated(isInbound: false);
        Assert.False(SurvivesTimeout(abandoned));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _node.DisposeAsync();

    private HandshakeInspectingAssociation Dial(ulong uid) =>
        Open(new FakeAssociationHandle(s_other.WithPort(++_lastPort), s_other), uid, Connections.Version);

    private void PublishAssociated(bool isInbound) => _node.System.EventStream.Publish(
        new AssociatedEvent(s_other.WithPort(2), s_other.WithProtocol("akka.tcp"), isInbound));

    private bool SurvivesTimeout(HandshakeInspectingAssociation dial)
    {
        _clock.Now += HandshakeInspectingAssociation.UnusedDialTimeout;
        dial.Write(AkkaPdu.Heartbeat);
        return dial.IsOpen;
    }

    /// <summary>Simulates an outbound connection that is answered by the remote actor system with this uid.</summary>
    private FakeAssociationHandle Connect(ulong uid, long? began = null)
    {
        var handle = new FakeAssociationHandle(s_other.WithPort((int)uid + 1), s_other);
        Open(handle, uid, began ?? Connections.Version);
        return handle;
    }

    private HandshakeInspectingAssociation Open(FakeAssociationHandle handle, ulong uid, long dialledAt)
    {
        var connection = Inspect(handle, dialledAt);
        connection.Write(Handshake(uid));
        handle.ReadHandlerSource.Task.Result.Notify(new InboundPayload(Handshake(uid)));
        return connection;
    }

    private HandshakeInspectingAssociation Inspect(FakeAssociationHandle handle, long dialledAt)
    {
        var watch = new AssociationInspectionOptions(
            s_other, false, Claims: null, Log, Announced: null, new MisaddressedMessageFilter(_node.System, Log),
            TransportFastPath.Of(_node.System))
        {
            HeartbeatInterval = TimeSpan.Zero,
            DialledAt = dialledAt,
        };
        var connection = new HandshakeInspectingAssociation(handle, watch);
        connection.ReadHandlerSource.SetResult(new NoOpHandleEventListener());
        return connection;
    }

    /// <summary>
    /// Builds a handshake PDU: an instruction (field 2) with a handshake (2) that has an address (1) and a uid (2).
    /// </summary>
    internal static ByteString Handshake(ulong uid)
    {
        var address = Message(output =>
        {
            output.WriteRawTag(1 << 3 | 2);
            output.WriteString(s_other.System);
            output.WriteRawTag(2 << 3 | 2);
            output.WriteString(s_other.Host);
            output.WriteRawTag(3 << 3);
            output.WriteUInt32((uint)s_other.Port!.Value);
            output.WriteRawTag(4 << 3 | 2);
            output.WriteString(s_other.Protocol);
        });
        var handshake = Message(output =>
        {
            output.WriteRawTag(1 << 3 | 2);
            output.WriteBytes(address);
            output.WriteRawTag(2 << 3 | 1);
            output.WriteFixed64(uid);
        });
        return Within(2, Within(2, handshake));
    }

    private static ByteString Within(int field, ByteString message) => Message(output =>
    {
        output.WriteRawTag((byte)(field << 3 | 2));
        output.WriteBytes(message);
    });

    private static ByteString Message(Action<CodedOutputStream> write)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true)) write(output);
        return ByteString.CopyFrom(bytes.ToArray());
    }

    private sealed class FakeAssociationHandle(Address local, Address remote) : AssociationHandle(local, remote)
    {
        public bool HasEnded { get; set; }

        public override bool Write(ByteString payload) => !HasEnded;

        [Obsolete("Obsolete in Akka: use the overload that takes a reason.")]
        public override void Disassociate() => HasEnded = true;
    }

    private sealed class NoOpHandleEventListener : IHandleEventListener
    {
        public void Notify(IHandleEvent ev)
        {
        }
    }
}
