using System.Reflection;
using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Configuration;
using FloodActors.Actors;
using FloodActors.Remoting;
using FloodActors.Wire;
using Google.Protobuf;

namespace FloodActors.Tests.Wire;

/// <summary>
/// Tests the library's own encoder and decoder for Akka.Remote's message envelope against the bytes that Akka.Remote
/// produces.
/// </summary>
public sealed class AkkaRemoteEnvelopeTests : IAsyncLifetime
{
    private const string Other = "akka.tcp://flood@127.0.0.1:4053/system/flood/$b#1234567";

    private ActorSystem _system = null!;

    private ExtendedActorSystem Extended => (ExtendedActorSystem)_system;

    private string Own => _system.DeadLetters.Path.ToSerializationFormatWithAddress(Extended.Provider.DefaultAddress);

    public Task InitializeAsync()
    {
        _system = ActorSystem.Create("flood", ConfigurationFactory.ParseString(
            "akka { actor.provider = remote, remote.dot-netty.tcp { hostname = \"127.0.0.1\", port = 0 } }"));
        Flood.Get(_system);
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await _system.Terminate();

    [Theory]
    [InlineData(0), InlineData(1), InlineData(100), InlineData(127), InlineData(20_000), InlineData(100_000)]
    public void Wrapped_message_matches_the_bytes_that_Akka_would_send(int size)
    {
        var envelope = new AkkaRemoteEnvelopeCodec(Other, Own);
        foreach (var message in Messages(size, envelope.Overhead))
            Assert.Equal(WrittenByAkka(message), envelope.Wrap(message).ToByteArray());
    }

    [Fact]
    public void Frame_with_reserved_envelope_space_is_not_copied()
    {
        var envelope = new AkkaRemoteEnvelopeCodec(Other, Own);
        var frame = LinkCodec.EncodeFrame(new byte[100], 5, 1, default, push: true, opens: 0, envelope.Overhead);
        Assert.True(MemoryMarshal.TryGetArray(envelope.Wrap(frame).Memory, out var wrapped));
        Assert.Same(frame.Bytes, wrapped.Array);
        Assert.Equal(envelope.Wrap(frame), envelope.Wrap(frame)); // as for a retransmission
    }

    [Theory]
    [InlineData(100), InlineData(30_000), InlineData(59_000), InlineData(200_000)]
    public void Written_frames_keep_their_records_and_waste_at_most_a_third_of_their_size(int size)
    {
        var envelope = new AkkaRemoteEnvelopeCodec(Other, Own);
        byte[] body = [.. Enumerable.Range(0, size).Select(i => (byte)i)];

        // All frames are written first, so that one which shared its buffer with a later frame would differ.
        var (frames, expected) = (WriteFrames(envelope.Overhead), WriteFrames(default));

        Assert.Equal(
            expected.Select(frame => WrittenByAkka(frame)), frames.Select(frame => envelope.Wrap(frame).ToByteArray()));
        Assert.Equal(
            expected.Select(frame => frame.WithPush().ToBytes()), frames.Select(frame => frame.WithPush().ToBytes()));
        var overhead = envelope.Overhead.Before + envelope.Overhead.After;
        Assert.All(frames, frame => Assert.InRange(frame.Bytes!.Length, 0, (frame.Length + overhead) * 4 / 3));

        List<Frame> WriteFrames(TransportEnvelopeOverhead space)
        {
            var (writer, written) = (new RecordWriter(sequenceIds: false), new List<Frame>());
            for (var complete = 0; complete < 2;)
            {
                writer.Begin(60_000, space);
                if (writer.Write(new LinkRecord(RecordType.Addressed, null, body))) complete++;
                written.Add(writer.ToFrame(5, written.Count + 1, default, push: false));
            }
            return written;
        }
    }

    [Fact]
    public void Wrapped_message_round_trips()
    {
        foreach (var message in Messages(300, default))
        {
            var pdu = new AkkaRemoteEnvelopeCodec(Other, Own).Wrap(message).ToByteArray();
            Assert.True(AkkaRemoteEnvelopeCodec.TryOpen(pdu, out var letter));
            Assert.Equal(
                (Other, Own, LinkCodec.TypeOf(message)),
                (Text(letter.Recipient), Text(letter.Sender), letter.Type));
            Assert.Equal(LinkCodec.Encode(message), pdu.AsSpan(letter.Start, letter.Length).ToArray());
        }
    }

    [Fact]
    public void Envelope_parser_declines_everything_but_plain_peer_protocol_messages()
    {
        var other = LinkSamples.Info("a", "b", 1);
        var selection = new ActorSelectionMessage(
            new LinkLetter(new Hello(1, LinkMessage.Version, other)), [new SelectChildName("flood")]);
        foreach (var message in new object[] { "text", new byte[] { 1 }, PoisonPill.Instance, selection })
            Assert.False(AkkaRemoteEnvelopeCodec.TryOpen(WrittenByAkka(message), out _));
        var ping = new LinkLetter(new Ping(7, default));
        Assert.True(AkkaRemoteEnvelopeCodec.TryOpen(WrittenByAkka(ping), out _));
        Assert.False(AkkaRemoteEnvelopeCodec.TryOpen(WrittenByAkka(ping, number: 5), out _));
        Assert.False(AkkaRemoteEnvelopeCodec.TryOpen([], out _));
    }

    [Fact]
    public void Corrupt_envelope_is_never_read_out_of_bounds()
    {
        var random = new Random(1);
        var pdu = new AkkaRemoteEnvelopeCodec(Other, Own).Wrap(Messages(50, default).First()).ToByteArray();
        for (var i = 0; i < 20_000; i++)
        {
            var damaged = pdu[..random.Next(pdu.Length + 1)];
            for (var n = random.Next(4); n > 0 && damaged.Length > 0; n--)
                damaged[random.Next(damaged.Length)] = (byte)random.Next(256);
            if (!AkkaRemoteEnvelopeCodec.TryOpen(damaged, out var letter)) continue;
            Assert.InRange(letter.Start + letter.Length, letter.Start, damaged.Length);
        }
    }

    private static IEnumerable<LinkMessage> Messages(int size, TransportEnvelopeOverhead overhead) =>
    [
        LinkCodec.EncodeFrame(new byte[size], 5, 1, default, push: true, opens: 0, overhead),
        LinkCodec.EncodeFrame(new byte[size], 5, long.MaxValue, default, push: true, opens: 7),
        new Ack(6, new AckNumbers(1, 1, 1), AckReason.Due),
        new Ping(7, default),
        new Welcome(2, 20, LinkSamples.Node),
        new Bye(4, LinkEnd.Leaving, new string('x', Math.Min(size, 200))),
    ];

    private byte[] WrittenByAkka(LinkMessage message) => WrittenByAkka(new LinkLetter(message));

    /// <summary>Encodes a message with Akka.Remote's internal classes, through reflection.</summary>
    private byte[] WrittenByAkka(object message, long? number = null)
    {
        var remote = typeof(Akka.Remote.RemoteSettings).Assembly;
        object Call(string type, string method, object? on, params object?[] arguments) =>
            remote.GetType(type, throwOnError: true)!
                .GetMethod(method, BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static)!
                .Invoke(on, arguments)!;
        var address = Extended.Provider.DefaultAddress;
        const string codecType = "Akka.Remote.Transport.AkkaPduProtobuffCodec";
        var codec = Activator.CreateInstance(remote.GetType(codecType, throwOnError: true)!, _system);
        var payload = Call(
            "Akka.Remote.MessageSerializer", "Serialize", null, Extended, Extended.Provider.SerializationInformation,
            message);
        var recipient = Extended.Provider.ResolveActorRef(Other);
        var seq = number is { } n ? Activator.CreateInstance(remote.GetType("Akka.Remote.SeqNo")!, n) : null;
        var container = Call(
            codecType, "ConstructMessage", codec, address, recipient, payload, _system.DeadLetters, seq, null);
        return ((ByteString)Call(codecType, "ConstructPayload", codec, container)).ToByteArray();
    }

    private static string Text(ReadOnlySpan<byte> utf8) => System.Text.Encoding.UTF8.GetString(utf8);
}
