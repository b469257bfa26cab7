using System.Collections.Concurrent;
using System.Reflection;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using FloodActors.Remoting.Sockets;
using Google.Protobuf;

namespace FloodActors.Tests.Sockets;

/// <summary>Which transport a test runs on.</summary>
public enum TransportUnderTest
{
    /// <summary><see cref="SocketTransport"/>.</summary>
    Sockets,

    /// <summary>Akka's DotNetty transport.</summary>
    DotNetty,
}

/// <summary>A transport without Akka's layers above it, listening on a free port of the loopback address.</summary>
internal sealed class StandaloneTestTransport : IAsyncDisposable, IAssociationEventListener
{
    private readonly ActorSystem _system;
    private readonly ConcurrentQueue<FrameRecordingConnection> _accepted = [];

    private StandaloneTestTransport(ActorSystem system, Transport transport) =>
        (_system, Transport) = (system, transport);

    /// <summary>Transport settings that apply to all transports of the current test.</summary>
    public static AsyncLocal<string?> Common { get; } = new();

    public Transport Transport { get; }

    public Address Address { get; private set; } = null!;

    public int Port => Address.Port!.Value;

    /// <summary>Inbound connections that <see cref="Next"/> has not returned yet.</summary>
    public IReadOnlyCollection<FrameRecordingConnection> Accepted => _accepted;

    /// <summary>Log lines at warning level and above.</summary>
    public IEnumerable<string> Warnings { get; private init; } = [];

    /// <summary>Log lines at debug level, if enabled.</summary>
    public IEnumerable<string> DebugLines { get; private init; } = [];

    /// <summary>Starts a transport in its own actor system.</summary>
    /// <param name="kind">The transport implementation.</param>
    /// <param name="tcp">Settings in the transport's section.</param>
    /// <param name="hocon">Other settings.</param>
    /// <param name="setup">A programmatic setup for the system.</param>
    public static async Task<StandaloneTestTransport> Start(
        TransportUnderTest kind = TransportUnderTest.Sockets, string tcp = "", string hocon = "", Setup? setup = null)
    {
        var config = ConfigurationFactory.ParseString(
            $$"""
            akka { loglevel = WARNING, stdout-loglevel = OFF }
            {{SocketSettings.Section}} { hostname = "127.0.0.1", port = 0 }
            {{SocketSettings.Section}} { {{Common.Value}} }
            {{SocketSettings.Section}} { {{tcp}} }
            {{hocon}}
            """).WithFallback(ConfigurationFactory.FromResource(
                "Akka.Remote.Configuration.Remote.conf", typeof(Transport).Assembly));
        var bootstrap = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config));
        var system = ActorSystem.Create("wire", setup is null ? bootstrap : bootstrap.And(setup));
        var warnings = AkkaLogCollector.Of(system, typeof(Warning), typeof(Error)).Lines;
        var details = AkkaLogCollector.Of(system, typeof(Debug)).Lines;
        try
        {
            var wire = new StandaloneTestTransport(
                system, Create(kind, system, config.GetConfig(SocketSettings.Section)))
            {
                Warnings = warnings, DebugLines = details,
            };
            await wire.Listen();
            return wire;
        }
        catch
        {
            await system.Terminate();
            throw;
        }
    }

    /// <summary>Dials an address and starts recording the connection's events.</summary>
    public async Task<FrameRecordingConnection> Dial(Address remote)
    {
        var connection = new FrameRecordingConnection(await Transport.Associate(remote));
        connection.Listen();
        return connection;
    }

    /// <summary>Waits for the next inbound connection.</summary>
    public async Task<FrameRecordingConnection> Next()
    {
        FrameRecordingConnection? connection = null;
        await Eventually.Holds(() => _accepted.TryDequeue(out connection), "a connection is accepted");
        return connection!;
    }

    void IAssociationEventListener.Notify(IAssociationEvent ev)
    {
        var connection = new FrameRecordingConnection(((InboundAssociation)ev).Association);
        connection.Listen();
        _accepted.Enqueue(connection);
    }

    public async ValueTask DisposeAsync()
    {
        await Transport.Shutdown();
        await _system.Terminate();
    }

    private static Transport Create(TransportUnderTest kind, ActorSystem system, Config config)
    {
        if (kind == TransportUnderTest.Sockets) return new SocketTransport(system, config);
        var type = Type.GetType("Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote", throwOnError: true)!;
        return (Transport)Activator.CreateInstance(
            type, BindingFlags.DoNotWrapExceptions, null, [system, config], null)!;
    }

    private async Task Listen()
    {
        var (address, listener) = await Transport.Listen();
        Address = address;
        listener.SetResult(this);
    }
}

/// <summary>One end of a connection, which records the frames and disconnects that it receives.</summary>
internal sealed class FrameRecordingConnection(AssociationHandle handle) : IHandleEventListener
{
    private int _ends;

    public AssociationHandle Handle => handle;

    public ConcurrentQueue<byte[]> Frames { get; } = [];

    /// <summary>The transport thread that delivers an event blocks until this gate is set. It starts set.</summary>
    public ManualResetEventSlim Release { get; set; } = new(initialState: true);

    public bool HasEnded => Volatile.Read(ref _ends) > 0;

    public int Ends => Volatile.Read(ref _ends);

    public void Listen() => handle.ReadHandlerSource.SetResult(this);

    /// <summary>Writes frames and retries rejected writes, as Akka's writer does.</summary>
    public async Task Send(params byte[][] frames)
    {
        foreach (var frame in frames)
            await Eventually.Holds(() => handle.Write(ByteString.CopyFrom(frame)), "the frame is queued");
    }

    public Task Receives(int count) => Eventually.Holds(() => Frames.Count >= count, $"{count} frames arrive");

    /// <summary>Compares the frames as spans, because xUnit takes seconds for a megabyte in nested arrays.</summary>
    public void AssertReceived(byte[][] frames) =>
        Assert.Equal(frames, Frames, (expected, actual) => expected.AsSpan().SequenceEqual(actual));

    public Task Ended() => Eventually.Holds(() => HasEnded, "the connection ends");

    public void Close() => handle.Disassociate("the test wants it", NoLogger.Instance);

    void IHandleEventListener.Notify(IHandleEvent ev)
    {
        if (ev is InboundPayload payload) Frames.Enqueue(payload.Payload.ToByteArray());
        else if (ev is Disassociated) Interlocked.Increment(ref _ends);
        Release.Wait();
    }
}
