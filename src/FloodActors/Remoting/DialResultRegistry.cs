using System.Collections.Concurrent;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Event;

namespace FloodActors.Remoting;

/// <summary>The result of the last connection attempt to an address.</summary>
/// <param name="Problem">The transport's error, or null if the attempt succeeded or no attempt has finished.</param>
/// <param name="Announced">The canonical address of the remote node, or null until the node has announced it.</param>
/// <param name="IsTlsMismatch">
/// True if the two sides disagree on TLS. This takes two consecutive handshake failures, because a node that shuts down
/// also aborts handshakes in progress.
/// </param>
internal sealed record DialResult(string? Problem, Address? Announced, bool IsTlsMismatch = false)
{
    /// <summary>The end of the error for a probe that the remote side has closed instead of answering.</summary>
    public const string ClosedProbeHint = "; check that both nodes have the same TLS settings";

    /// <summary>The prefix of the error for a failed TLS handshake, on both transports.</summary>
    private const string TlsFailure = "TLS handshake failed";

    /// <summary>The prefix of the error for a refused connection. Akka's transport keeps only the text.</summary>
    private static readonly string s_refusal = new SocketException((int)SocketError.ConnectionRefused).Message;

    public static DialResult None { get; } = new(null, null);

    /// <summary>True if the remote machine refused the connection.</summary>
    public bool IsRefused => Problem?.StartsWith(s_refusal, StringComparison.Ordinal) == true;

    /// <inheritdoc cref="Peers.DialAnswer.IsHandshakeRejected"/>
    public bool IsHandshakeRejected =>
        IsTlsFailure(Problem) || Problem?.EndsWith(ClosedProbeHint, StringComparison.Ordinal) == true;

    /// <summary>True if this system answered, and the dialled host is this machine.</summary>
    public bool IsOwnListener { get; init; }

    /// <summary>True if the system's transport cannot be probed.</summary>
    public bool IsUnverifiable { get; init; }

    public static bool IsTlsFailure(string? problem) =>
        problem?.StartsWith(TlsFailure, StringComparison.Ordinal) == true;

    /// <summary>Returns the state of this address after one more connection attempt has failed.</summary>
    public DialResult ThenFailed(string problem)
    {
        // Do not count one failure twice. Callers that awaited the same connection attempt report the same string
        // instance.
        if (ReferenceEquals(problem, Problem)) return this;
        return new DialResult(problem, null, IsTlsFailure(Problem) && IsTlsFailure(problem));
    }

    /// <summary>
    /// True if the remote node announces an address other than the one that was dialled. Akka accepts only messages for
    /// the announced address, so a link to the dialled address can never come up.
    /// </summary>
    public bool IsNonCanonical(Address dialled) =>
        Announced is { } own && (own.Host != dialled.Host || own.Port != dialled.Port || own.System != dialled.System);
}

/// <summary>
/// The addresses that the floods of a system dial, with the results that <see cref="FloodTransport"/> reports for them.
/// Other addresses are not recorded, so remote systems cannot grow the registry.
/// </summary>
internal sealed class DialResultRegistry : IExtension
{
    private readonly ConcurrentDictionary<(string? Host, int? Port), RefCountedDialResult> _entries = new();

    /// <summary>
    /// Checks that an address is reachable before Akka dials it. If the delegate is null or returns null, Akka dials
    /// without a check.
    /// </summary>
    public Func<Address, Task<bool>?>? Preconnect { get; set; }

    public static DialResultRegistry Of(ActorSystem system) =>
        system.WithExtension<DialResultRegistry, DialResultRegistryProvider>();

    /// <summary>
    /// Registers a dialled address. Entries are reference-counted, because several floods may dial the same address.
    /// </summary>
    public void Add(Address address) => _entries.AddOrUpdate(
        KeyOf(address), new RefCountedDialResult(1, DialResult.None),
        (_, entry) => entry with { Users = entry.Users + 1 });

    /// <summary>
    /// Records that one local node no longer dials the address, and removes the entry when no node does.
    /// </summary>
    public void Remove(Address address)
    {
        var key = KeyOf(address);
        while (_entries.TryGetValue(key, out var entry))
        {
            var isDone = entry.Users == 1
                ? _entries.TryRemove(new KeyValuePair<(string?, int?), RefCountedDialResult>(key, entry))
                : _entries.TryUpdate(key, entry with { Users = entry.Users - 1 }, entry);
            if (isDone) return;
        }
    }

    /// <summary>
    /// Returns the result of the last attempt to connect to the address, or null if no local node dials it.
    /// </summary>
    public DialResult? Find(Address address) => _entries.TryGetValue(KeyOf(address), out var entry) ? entry.Dial : null;

    public void Connected(Address address, Address announced) => Set(address, _ => new DialResult(null, announced));

    /// <summary>Records a failure. Returns true if the address is registered and its result has changed.</summary>
    public bool Failed(Address address, string problem) => Set(address, last => last.ThenFailed(problem));

    /// <summary>
    /// Records a failed dial, and logs a TLS mismatch once per address. The flood itself reports unreachable addresses.
    /// </summary>
    public void Failed(Address address, Exception e, ILoggingAdapter log)
    {
        if (Failed(address, e.Message) && Find(address) is { IsTlsMismatch: true })
            log.Warning("Cannot link with {Host}:{Port}; retrying: {Reason}", address.Host, address.Port, e.Message);
    }

    /// <summary>Updates the result of a registered address. Returns true if the result has changed.</summary>
    public bool Set(Address address, Func<DialResult, DialResult> next)
    {
        var key = KeyOf(address);
        while (_entries.TryGetValue(key, out var entry))
        {
            var dial = next(entry.Dial);
            if (entry.Dial == dial) return false;
            if (_entries.TryUpdate(key, entry with { Dial = dial }, entry)) return true;
        }
        return false;
    }

    // The key omits the scheme, because Akka reports the same address as akka.ssl.tcp in one layer and as ssl.tcp in
    // another.
    private static (string? Host, int? Port) KeyOf(Address address) => (address.Host, address.Port);

    private sealed record RefCountedDialResult(int Users, DialResult Dial);
}

/// <inheritdoc cref="DialResultRegistry"/>
internal sealed class DialResultRegistryProvider : ExtensionIdProvider<DialResultRegistry>
{
    public override DialResultRegistry CreateExtension(ExtendedActorSystem system) => new();
}
