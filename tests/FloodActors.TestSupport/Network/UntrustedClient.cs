using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch.SysMsg;
using Akka.Remote;
using Akka.Routing;
using Akka.Serialization;

namespace FloodActors.Tests;

/// <summary>Raw bytes that are sent under the id of one of Akka's serializers, with an arbitrary manifest.</summary>
public abstract record ForgedAkkaPayload(string Manifest, byte[] Bytes);

/// <inheritdoc cref="ForgedAkkaPayload"/>
public sealed record ForgedJson(string Manifest, byte[] Bytes) : ForgedAkkaPayload(Manifest, Bytes);

/// <inheritdoc cref="ForgedAkkaPayload"/>
public sealed record ForgedSelection(string Manifest, byte[] Bytes) : ForgedAkkaPayload(Manifest, Bytes);

/// <summary>
/// An Akka serializer that sends the raw bytes of a <see cref="ForgedAkkaPayload"/> message under the id of another
/// serializer.
/// </summary>
public abstract class ForgedPayloadSerializer(ExtendedActorSystem system, int id) : SerializerWithStringManifest(system)
{
    public override int Identifier => id;

    public override string Manifest(object o) => ((ForgedAkkaPayload)o).Manifest;

    public override byte[] ToBinary(object obj) => ((ForgedAkkaPayload)obj).Bytes;

    public override object FromBinary(byte[] bytes, string manifest) =>
        throw new NotSupportedException("A stranger does not listen.");
}

/// <inheritdoc cref="ForgedPayloadSerializer"/>
public sealed class JsonForger(ExtendedActorSystem system) : ForgedPayloadSerializer(system, 1);

/// <inheritdoc cref="ForgedPayloadSerializer"/>
public sealed class SelectionForger(ExtendedActorSystem system) : ForgedPayloadSerializer(system, 6);

/// <summary>
/// An unauthenticated Akka.Remote client that sends a test node messages that a real flood would never send.
/// </summary>
public sealed class UntrustedClient : IAsyncDisposable
{
    /// <summary>The target actors on a node: the flood, one of its children, and the internal actors of Akka.</summary>
    public static IReadOnlyList<string> Paths { get; } =
    [
        "/system/flood", "/system/flood/$a", "/system/endpointManager", "/user", "/system/transports",
        "/system/remote-watcher",
        "/system/remoting-terminator", "/remote", "/system", "/",
    ];

    private UntrustedClient(ActorSystem system) => System = system;

    public ActorSystem System { get; }

    public static UntrustedClient Start(string hocon = "")
    {
        var assembly = typeof(UntrustedClient).Assembly.GetName().Name;
        var config = ConfigurationFactory.ParseString(
            $$"""
            akka {
              loglevel = OFF
              stdout-loglevel = OFF
              log-dead-letters = off
              actor.provider = remote
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
              remote.retry-gate-closed-for = 50ms
              actor.serializers {
                forged-json = "FloodActors.Tests.JsonForger, {{assembly}}"
                forged-selection = "FloodActors.Tests.SelectionForger, {{assembly}}"
              }
              actor.serialization-bindings {
                "FloodActors.Tests.ForgedJson, {{assembly}}" = forged-json
                "FloodActors.Tests.ForgedSelection, {{assembly}}" = forged-selection
              }
            }
            """);
        return new UntrustedClient(ActorSystem.Create(
            "flood",
            ConfigurationFactory.ParseString(hocon).WithFallback(config).WithFallback(FloodExtension.DefaultConfig())));
    }

    /// <summary>
    /// Links to the node as a normal flood. The node reads in order, so it has handled all earlier messages when this
    /// completes.
    /// </summary>
    public async Task<ConnectResult> Link(string node, string name)
    {
        var flood = Flood.Start(System, configure: settings => settings with { NodeName = name });
        return await flood.ConnectAsync(node).WaitAsync(TimeSpan.FromMinutes(2));
    }

    /// <summary>Sends a message directly to an actor.</summary>
    /// <param name="node">The node's HOST:PORT.</param>
    /// <param name="path">The actor's path.</param>
    /// <param name="message">Any message. System messages are sent as such.</param>
    public void Tell(string node, string path, object message)
    {
        var target = Find(node, path);
        if (message is ISystemMessage signal) ((IInternalActorRef)target).SendSystemMessage(signal);
        else target.Tell(message, ActorRefs.NoSender);
    }

    /// <summary>Sends a message through an actor selection, which is how a node sends its handshake.</summary>
    /// <inheritdoc cref="Tell"/>
    public void Select(string node, string path, object message) =>
        System.ActorSelection($"akka.tcp://flood@{node}{path}").Tell(message, ActorRefs.NoSender);

    /// <summary>Resolves a remote actor reference from a node's HOST:PORT and an actor path.</summary>
    public IActorRef Find(string node, string path, string system = "flood") =>
        ((ExtendedActorSystem)System).Provider.ResolveActorRef($"akka.tcp://{system}@{node}{path}");

    /// <summary>Completes when the node closes or refuses this client's connection.</summary>
    public Task Ended(string node)
    {
        var ended = new TaskCompletionSource();
        var ear = System.ActorOf(Props.Create(() => new DisassociationListener(node, ended)));
        System.EventStream.Subscribe(ear, typeof(RemotingLifecycleEvent));
        return ended.Task.WaitAsync(TimeSpan.FromMinutes(2));
    }

    public async ValueTask DisposeAsync() => await System.Terminate();
}

/// <inheritdoc cref="UntrustedClient.Ended"/>
internal sealed class DisassociationListener(string node, TaskCompletionSource ended) : UntypedActor
{
    protected override void OnReceive(object message)
    {
        if (message is DisassociatedEvent or AssociationErrorEvent
            && ((AssociationEvent)message).RemoteAddress is var from && $"{from.Host}:{from.Port}" == node)
            ended.TrySetResult();
    }
}

/// <summary>Messages that Akka can deserialize but a flood must not accept, grouped by serializer.</summary>
public static class HostileMessages
{
    private static readonly Exception Cause = new InvalidOperationException("a stranger says so");

    /// <param name="about">An actor on the target node, for messages that refer to one.</param>
    public static IReadOnlyList<object> All(IActorRef about)
    {
        var actor = (IInternalActorRef)about;
        return
        [
            // Types that the akka-misc serializer handles.
            Kill.Instance, PoisonPill.Instance, new Identify(1), new ActorIdentity(1, about),
            IntentionalRestart.Instance, new Status.Success(1),
            new Status.Failure(Cause), about, new RemoteScope(about.Path.Address), FromConfig.Instance,
            new RoundRobinPool(1000),
            ConfigurationFactory.ParseString("a = b"),

            // System messages, which the akka-system-msg serializer handles.
            new Suspend(), new Recreate(Cause), new Resume(Cause),
            new Failed(about, Cause, 0), new DeathWatchNotification(about, true, true),
            new Create(), new Supervise(about, false), new Terminate(),
            new Watch(actor, actor), new Unwatch(actor, actor),

            // Types that Akka's primitive, bytes, proto and json serializers handle.
            "text", 1, 1L, new byte[] { 1 }, new Google.Protobuf.WellKnownTypes.Timestamp { Seconds = 1 },
            new PlainObject("hello"),
            new ForgedJson(
                "System.IO.FileSystemWatcher, System.IO.FileSystem.Watcher", "{\"Path\":\"/tmp\"}"u8.ToArray()),

            // For the akka-containers serializer: bytes that are not an actor selection, and a selection that wraps
            // Kill.
            new ForgedSelection("System.IO.FileSystemWatcher, System.IO.FileSystem.Watcher", [1, 2, 3]),
            new ActorSelectionMessage(Kill.Instance, [new SelectChildName("system"), new SelectChildName("flood")]),
        ];
    }

    /// <summary>
    /// Builds actor selection messages that wrap each other as deeply as fits in the given number of bytes.
    /// </summary>
    public static ForgedSelection NestedSelections(int bytes)
    {
        // Each layer is the protobuf { 1: { 2: 6, 1: inner layer } }, where 6 is the id of Akka's selection serializer.
        // The id is written before the inner layer, so that the buffer can be filled from its end.
        var (buffer, start) = (new byte[bytes], bytes);
        while (start > 16)
        {
            Prepend(0x0A, bytes - start);
            buffer[--start] = 6;
            buffer[--start] = 0x10;
            Prepend(0x0A, bytes - start);
        }
        return new ForgedSelection("", buffer[start..]);

        void Prepend(byte tag, int length)
        {
            Span<byte> number = stackalloc byte[5];
            var size = 0;
            do
            {
                number[size++] = (byte)(length < 0x80 ? length : (length & 0x7F) | 0x80);
                length >>= 7;
            }
            while (length > 0);
            start -= size;
            number[..size].CopyTo(buffer.AsSpan(start));
            buffer[--start] = tag;
        }
    }
}

/// <summary>An object without a serializer binding, so Akka falls back to its JSON serializer.</summary>
public sealed record PlainObject(string Text);
