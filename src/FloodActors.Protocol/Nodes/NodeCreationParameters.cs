using System.IO.Hashing;
using System.Text;
using FloodActors.Deduplication;
using FloodActors.Links;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>The parameters for creating a node.</summary>
/// <param name="Settings">Validated settings.</param>
/// <param name="Name">The node's name.</param>
/// <param name="Address">The address of the local flood.</param>
/// <param name="Queue">The queue of appends.</param>
/// <param name="RejectedAppends">Counts appends that were rejected on the caller's thread.</param>
internal sealed record NodeCreationParameters(
    FloodSettings Settings, string Name, FloodAddress Address, AppendQueue Queue,
    RejectedAppendCounters RejectedAppends)
{
    /// <summary>A random id for this run of the node. Peers use it to detect that the node has restarted.</summary>
    public required ulong Incarnation { get; init; }

    /// <summary>A random hash salt that peers do not know. See <see cref="SaltedMessageIdHasher"/>.</summary>
    public required ulong Salt { get; init; }

    /// <summary>The transport's maximum frame size in bytes.</summary>
    public int TransportFrame { get; init; } = int.MaxValue;

    /// <summary>The memory from which the links' windows may grow, or null if they keep their size.</summary>
    public FlowControlMemoryBudget? WindowBudget { get; init; }

    /// <summary>The state loaded from the store, or null without a store.</summary>
    public RecoveredState? Stored { get; init; }

    /// <summary>Decodes payloads when a message is read.</summary>
    public IPayloadDecoder? Decoder { get; init; }

    /// <summary>A replica's DNS search domain, such as that of its Kubernetes namespace; otherwise empty.</summary>
    public string SearchDomain { get; init; } = "";

    /// <summary>Creates the node's handshake information.</summary>
    public NodeHandshakeInfo CreateNodeInfo() =>
        new(Name, Address.Text, Incarnation, LinkAdmissionPolicy.ModeOf(Settings))
    {
        Window = Settings.Window,
        MaxFrame = Math.Max(FloodSettings.MinFrameBytes, Math.Min(Settings.MaxFrame, TransportFrame)),
        MaxMessageSize = Settings.MaxMessageSize,
        PeerTimeoutMs = (int)Settings.PeerTimeoutMs,
        Capabilities = ProtocolCapabilities.Own,
        Label = Settings.Label,
        SeedsHash = HashOf(Settings.Seeds.Select(Qualify)),
        UnqualifiedSeedsHash = HashOf(Settings.Seeds),
        Log = Stored?.Log ?? 0,
    };

    private static ulong HashOf(IEnumerable<string> seeds) => !seeds.Any() ? 0
        : XxHash64.HashToUInt64(Encoding.UTF8.GetBytes(string.Join(',', seeds.Order(StringComparer.Ordinal))));

    /// <summary>A host name without a dot names a different service in each search domain.</summary>
    private string Qualify(string seed) => SearchDomain.Length > 0
        && FloodAddress.TryResolve(seed, Address, out var address, out _) && !address.Host.ContainsAny('.', ':')
            ? $"{seed} {SearchDomain}" : seed;
}
