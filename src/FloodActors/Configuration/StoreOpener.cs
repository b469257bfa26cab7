using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using FloodActors.Durability;
using FloodActors.Nodes;
using FloodActors.Payloads;
using FloodActors.Storage;

namespace FloodActors;

/// <summary>
/// Opens the store at <c>flood.store.path</c>. The implementation is loaded by reflection from a separate package, so
/// that applications without a store do not ship SQLite.
/// </summary>
internal static class StoreOpener
{
    private const string Package = "FloodActors.Store";

    /// <summary>Opens the node's store. Returns null if no store is configured.</summary>
    /// <exception cref="FloodConfigurationException">
    /// The store cannot be opened. The message gives the remedy.
    /// </exception>
    public static IMessageStore? Open(FloodSettings settings, IPayloadDecoder decoder) =>
        settings.StorePath.Length == 0
            ? null
            : Open(new StoreOpenOptions(settings.StorePath)
            {
                NodeName = settings.NodeName,
                IdMode = LinkAdmissionPolicy.ModeOf(settings),
                Recent = settings.Capacity,
                RecentBytes = settings.CapacityBytes,
                Ids = settings.MessageId == MessageIdMode.Sequence
                    ? StoreWriteBuffer.MaxIdsWithoutRanges : settings.SeenMaxCount,
                Origins = settings.SeenMaxOrigins,
                MaxEvictedTombstones = Keys.EvictedTombstones.CapacityFor(settings.KeysMaxBytes),
                KeepFor = settings.StoreKeepFor,
                KeepUnhandled = settings.StoreKeepUnhandled,
                KeepBytes = settings.StoreKeepBytes,
                Topics = TopicRules.Of(settings),
                Decoder = decoder,
            });

    /// <summary>Opens a store file for reading, outside a node.</summary>
    /// <exception cref="FloodStoreException">The file is missing, unreadable or not a FloodActors store.</exception>
    public static (string FullPath, IMessageStore Store) OpenFile(string path, FloodSettings? settings)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        path = Path.GetFullPath(path);
        // Each message gets its own array, because the caller may forward it with any serializer.
        var decoder = new PayloadCodec(PayloadOptions.Of(settings ?? new FloodSettings()) with { UsesSlabs = false });
        try
        {
            return (path, Open(new StoreOpenOptions(path) { ReadOnly = true, Decoder = decoder }));
        }
        catch (FloodConfigurationException e)
        {
            throw new FloodStoreException(e.Message, e.InnerException ?? e);
        }
    }

    public static IMessageStore Open(StoreOpenOptions setup)
    {
        try
        {
            return (IMessageStore)Method().Invoke(null, [setup])!;
        }
        catch (TargetInvocationException e) when (e.InnerException is StoreIOException inner)
        {
            throw new FloodConfigurationException(inner.Message, inner);
        }
    }

    [UnconditionalSuppressMessage(
        "Trimming", "IL2026", Justification = "The name of the type is a constant, so it is kept with its package.")]
    private static MethodInfo Method() =>
        Type.GetType("FloodActors.Store.SqliteStore, FloodActors.Store")?.GetMethod("Open")
            ?? throw new FloodConfigurationException(
                $"flood.store.path is set, and the package {Package} is missing: add it to the application.");
}
