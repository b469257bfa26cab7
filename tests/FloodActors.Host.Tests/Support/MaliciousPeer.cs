using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using FloodActors.Actors;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Host.Tests;

/// <summary>
/// A misbehaving peer that completes the handshake and then sends arbitrary frames on any number of links.
/// </summary>
internal sealed class MaliciousPeer : IAsyncDisposable
{
    private readonly UntrustedClient _stranger = UntrustedClient.Start();

    private string Address => _stranger.System.OwnAddress().ToString();

    /// <summary>Opens a link and completes the handshake.</summary>
    /// <param name="node">The node under test.</param>
    /// <param name="name">The peer name to announce.</param>
    /// <param name="settings">The settings to announce, or null for the defaults.</param>
    public async Task<MaliciousPeerConnection> Link(NodeProcess node, string name, FloodSettings? settings = null)
    {
        settings ??= new FloodSettings();
        var inbox = new ConcurrentQueue<(LinkMessage Message, IActorRef Sender)>();
        var endpoint = _stranger.System.ActorOf(Props.Create(() => new LinkMessageRecorderActor(inbox)));
        var session = (ulong)Random.Shared.NextInt64(1, long.MaxValue);
        var mode = settings.MessageId == MessageIdMode.Sequence ? (byte)0 : (byte)1;
        var info = new NodeHandshakeInfo(name, $"{Address}{endpoint.Path.ToStringWithoutAddress()}", session, mode)
        {
            Window = settings.Window,
            MaxFrame = settings.MaxFrame,
            MaxMessageSize = settings.MaxMessageSize,
            PeerTimeoutMs = 5000,
            Capabilities = ProtocolCapabilities.Probe,
        };
        var flood = _stranger.System.ActorSelection($"akka.tcp://flood@{node.Address}{Flood.DefaultPath}");
        for (var polls = 0; !inbox.Any(i => i.Message is Welcome); polls++)
        {
            Assert.InRange(polls, 0, 100 * TestTimeouts.Seconds);
            if (polls % 100 == 0) flood.Tell(new LinkLetter(new Hello(session, LinkMessage.Version, info)), endpoint);
            await Task.Delay(10);
        }
        var (welcome, sender) = inbox.First(i => i.Message is Welcome);
        var link = new MaliciousPeerConnection(endpoint, sender, ((Welcome)welcome).OwnSession, inbox);
        link.SendPing();
        await node.Connected(name);
        return link;
    }

    public ValueTask DisposeAsync() => _stranger.DisposeAsync();

    private sealed class LinkMessageRecorderActor(ConcurrentQueue<(LinkMessage, IActorRef)> inbox) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is LinkLetter letter) inbox.Enqueue((letter.Message, Sender));
        }
    }
}

/// <summary>
/// A connection on which a <see cref="MaliciousPeer"/> sends hand-crafted frames to the node under test.
/// </summary>
internal sealed class MaliciousPeerConnection(
    IActorRef endpoint, IActorRef remote, ulong session, ConcurrentQueue<(LinkMessage Message, IActorRef Sender)> inbox)
{
    private long _seq;

    public bool HasEnded => inbox.Any(i => i.Message is Bye);

    /// <summary>True if the node refused a message for lack of buffer space.</summary>
    public bool WasRefusedForSpace => inbox.Any(i => i.Message is Ack { Reason: AckReason.NoRoom });

    private long Acked => inbox.Select(i => (i.Message as Ack)?.Acks.Processed ?? 0).Append(0).Max();

    public void SendPing() => Send(new Ping(session, default));

    /// <summary>
    /// Sends the next frame. Completes when the frame is acknowledged or refused, or the link closes.
    /// </summary>
    public async Task Frame(byte[] records, int opens = 0)
    {
        var seq = ++_seq;
        Send(LinkCodec.EncodeFrame(records, session, seq, default, push: true, opens));
        var clock = Stopwatch.StartNew();
        while (Acked < seq && !HasEnded && !WasRefusedForSpace)
        {
            Assert.InRange(clock.Elapsed.TotalSeconds, 0, TestTimeouts.Seconds);
            await Task.Delay(5);
        }
    }

    private void Send(LinkMessage message) => remote.Tell(new LinkLetter(message), endpoint);
}
