using Akka.Event;
using FloodActors.Remoting;
using FloodActors.Tests.Actors;

namespace FloodActors.Tests.Sockets;

/// <summary>
/// A stalled connection is aborted when the same system sends data on another connection. The mere existence of a
/// second connection proves nothing, because two systems that dialled each other always have two.
/// </summary>
public sealed class SecondConnectionTests
{
    [Fact]
    public async Task Stalled_connection_is_aborted_only_if_a_second_connection_has_received_data_since_the_stall()
    {
        await using var node = TestNode.Start("node", $"{FloodRemoting.Config()}");
        await using var here = await StandaloneTestTransport.Start();
        await using var there = await StandaloneTestTransport.Start();
        var fastPath = TransportFastPath.Of(node.System);
        var log = Logging.GetLogger(node.System, nameof(SecondConnectionTests));
        var (stuck, _, itsOther) = await Connect();
        var (_, own, other) = await Connect();

        var since = await WaitForClockTick();
        await itsOther.Send(AkkaPdu.Heartbeat.ToByteArray());
        Assert.False(fastPath.Connections.HasReceivedOnOtherConnection(stuck, since));
        await other.Send(AkkaPdu.Heartbeat.ToByteArray());
        await own.Receives(2);
        Assert.True(fastPath.Connections.HasReceivedOnOtherConnection(stuck, since));

        async Task<(
            HandshakeInspectingAssociation Connection,
            FrameRecordingConnection Own,
            FrameRecordingConnection Other)> Connect()
        {
            var watch = new AssociationInspectionOptions(
                there.Address, false, Claims: null, log, Announced: null, new MisaddressedMessageFilter(
                    node.System, log),
                fastPath)
            {
                HeartbeatInterval = TimeSpan.Zero,
            };
            var connection = new HandshakeInspectingAssociation(await here.Transport.Associate(there.Address), watch);
            var own = new FrameRecordingConnection(connection);
            own.Listen();
            Assert.True(connection.Write(TwoIncarnationsTests.Handshake(uid: 1)));
            var other = await there.Next();
            await other.Send(TwoIncarnationsTests.Handshake(uid: 1).ToByteArray());
            await own.Receives(1);
            Assert.True(connection.IsOpen);
            return (connection, own, other);
        }
    }

    /// <summary>
    /// Waits for <see cref="Environment.TickCount64"/> to advance, and returns a timestamp between the call and the
    /// return.
    /// </summary>
    private static async Task<long> WaitForClockTick()
    {
        var before = Environment.TickCount64 + 1;
        await Eventually.Holds(() => Environment.TickCount64 > before, "time passes");
        return before;
    }
}
