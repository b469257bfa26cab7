using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Presence;
using FloodActors.Queries;

namespace FloodActors;

/// <summary>
/// Coordination between the nodes of a flood: presence, ephemeral keys, scatter-gather queries, consumer groups and
/// singleton tasks.
/// </summary>
public static class FloodPresenceExtensions
{
    /// <summary>
    /// Lists every node that is reachable over any number of links, this node first. A node that dies or is partitioned
    /// disappears when its peers notice (within <c>peer-timeout</c>). A node whose application does not use this
    /// package is listed with its address only, and only if it is a peer of a node that does.
    /// </summary>
    /// <remarks>
    /// The first call in a flood prompts the other nodes to advertise themselves, so its result may be incomplete. Use
    /// <see cref="WatchNodesAsync"/> to follow the list.
    /// </remarks>
    /// <param name="flood">The flood.</param>
    public static async Task<IReadOnlyList<FloodNode>> NodesAsync(this Flood flood)
    {
        ArgumentNullException.ThrowIfNull(flood);
        return (await flood.Services.PresenceAsync().ConfigureAwait(false)).Nodes;
    }

    /// <summary>
    /// Yields the result of <see cref="NodesAsync(Flood)"/> now and after each change. Changes that occur together are
    /// coalesced, and a slow reader gets the latest list.
    /// </summary>
    /// <param name="flood">The flood.</param>
    /// <param name="cancellation">Cancels the enumeration. It also ends when the flood ends.</param>
    public static async IAsyncEnumerable<IReadOnlyList<FloodNode>> WatchNodesAsync(
        this Flood flood, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(flood);
        var presence = await flood.Services.PresenceAsync().ConfigureAwait(false);
        for (IReadOnlyList<FloodNode>? previous = null; ;)
        {
            var change = presence.Changed;
            var nodes = presence.Nodes;
            if (!ReferenceEquals(nodes, previous)) yield return previous = nodes;
            if (await Task.WhenAny(change, flood.Completion).WaitAsync(cancellation).ConfigureAwait(false) != change)
                yield break;
        }
    }

    /// <summary>
    /// Makes this node advertise its presence as soon as any other node does. Until then the node sends nothing. Call
    /// this method if the application uses no presence, queries or groups itself, so that other nodes can list this
    /// node and the nodes beyond it. FloodActors.Hosting and <c>flood run</c> call it automatically.
    /// </summary>
    /// <param name="flood">The flood.</param>
    /// <param name="cancellation">Ends the wait. Presence may still be enabled.</param>
    /// <returns>A task that completes immediately after the node has subscribed to advertisements.</returns>
    public static Task EnablePresenceAsync(this Flood flood, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(flood);
        return CancellableWait.Run(() => AdvertiseWhenAskedAsync(flood), cancellation);
    }

    private static async Task AdvertiseWhenAskedAsync(Flood flood)
    {
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        IAsyncDisposable subscription;
        try
        {
            // Most nodes never see an advertisement, and building its JSON contract would slow their start.
            subscription = await flood.Topic(NodeAdvertisement.Topic, new MetadataOnlyCodec("json"))
                .ObserveAsync(_ => asked.TrySetResult(), replay: true).ConfigureAwait(false);
        }
        catch (ObjectDisposedException)
        {
            return; // The flood has ended, so there is nothing to advertise.
        }
        BackgroundWork.Start(flood, "advertise this node, so other nodes will not list it", async () =>
        {
            await Task.WhenAny(asked.Task, flood.Completion).ConfigureAwait(false);
            await subscription.DisposeAsync().ConfigureAwait(false);
            if (asked.Task.IsCompleted) await flood.Services.PresenceAsync().ConfigureAwait(false);
        });
    }

    /// <summary>
    /// Publishes a description of this node, such as its version, load or zone, as <see cref="FloodNode.About"/>. It
    /// replaces the previous description and disappears with the node.
    /// </summary>
    /// <param name="flood">The flood.</param>
    /// <param name="about">A value that can be serialized as JSON. Keep it small, because every node holds it.</param>
    /// <param name="type">The value's JSON contract.</param>
    /// <exception cref="ArgumentException">
    /// The JSON has more than 60 levels, or is larger than 512 KiB or half of <c>max-message-size</c>.
    /// </exception>
    public static Task DescribeAsync<T>(this Flood flood, T about, JsonTypeInfo<T> type) =>
        SetDescriptionAsync(flood, about, EmbeddedJsonValueCodec<T>.Of(type));

    /// <inheritdoc cref="DescribeAsync{T}(Flood, T, JsonTypeInfo{T})"/>
    [RequiresUnreferencedCode("Reflection of System.Text.Json. Give the JsonTypeInfo of a source-generated context.")]
    [RequiresDynamicCode("Reflection of System.Text.Json. Give the JsonTypeInfo of a source-generated context.")]
    public static Task DescribeAsync<T>(this Flood flood, T about) =>
        SetDescriptionAsync(flood, about, EmbeddedJsonValueCodec<T>.ByReflection());

    private static async Task SetDescriptionAsync<T>(Flood flood, T about, EmbeddedJsonValueCodec<T> codec)
    {
        ArgumentNullException.ThrowIfNull(flood);
        var description =
            JsonElement.Parse(codec.Encode(about, flood, text => new ArgumentException(text, nameof(about))).Body);
        var maxBytes = Math.Min(NodeDescriptionLimits.MaxBytes, flood.Settings.MaxMessageSize / 2);
        if (NodeDescriptionLimits.FindProblem(description, maxBytes) is { } problem)
            throw new ArgumentException(
                $"The description cannot be published: {problem}. Use a topic for large values.", nameof(about));
        var presence = await flood.Services.PresenceAsync().ConfigureAwait(false);
        presence.Describe(own => own with { About = description });
    }

    /// <summary>Lists the nodes that are in the flood now.</summary>
    public static Task<IReadOnlyList<FloodNode>> NodesAsync(this Flood flood, CancellationToken cancellation) =>
        CancellableWait.Run(() => flood.NodesAsync(), cancellation);

    /// <summary>Sets the description that other nodes see for this node.</summary>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    [OverloadResolutionPriority(-1)] // calls that pass `default` keep binding to the overload with a JsonTypeInfo
    public static Task DescribeAsync<T>(this Flood flood, T about, CancellationToken cancellation) =>
        CancellableWait.Run(() => flood.DescribeAsync(about), cancellation);

    /// <summary>Sets the description that other nodes see for this node.</summary>
    public static Task DescribeAsync<T>(
        this Flood flood, T about, JsonTypeInfo<T> type, CancellationToken cancellation) =>
        CancellableWait.Run(() => flood.DescribeAsync(about, type), cancellation);
}
