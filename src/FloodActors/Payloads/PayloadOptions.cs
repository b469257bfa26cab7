namespace FloodActors.Payloads;

/// <summary>The settings that affect payload encoding.</summary>
/// <param name="Hash">The hash function for content ids.</param>
/// <param name="MaxMessageSize"><c>flood.max-message-size</c>: the maximum size of an encoded payload in bytes.</param>
/// <param name="MaxJsonDepth"><c>flood.json.max-depth</c>: the maximum nesting of arrays and objects.</param>
/// <param name="HyperionTypes"><c>flood.hyperion.types</c>: the allow list for object payloads.</param>
/// <param name="MaxObjectDepth">
/// <c>flood.hyperion.max-depth</c>: the maximum nesting of objects, which bounds Hyperion's recursion.
/// </param>
internal sealed record PayloadOptions(
    ContentHash Hash,
    int MaxMessageSize,
    int MaxJsonDepth,
    IReadOnlyList<Type> HyperionTypes,
    int MaxObjectDepth = PayloadOptions.DefaultDepth)
{
    /// <summary>The default maximum nesting depth, the same as in System.Text.Json.</summary>
    public const int DefaultDepth = 64;

    /// <summary>
    /// Whether messages may share an array. They may not if topics have their own buffers, because one retained message
    /// would then keep many evicted ones in memory. See also <see cref="PayloadCodec.PrepareForForwarding"/>.
    /// </summary>
    public bool UsesSlabs { get; set; }

    // The types must be an array: Hyperion copies them with a forwarded message, and cannot fill a read-only list.
    public static PayloadOptions Of(FloodSettings settings) =>
        new(
            settings.ContentHash, settings.MaxMessageSize, settings.JsonMaxDepth, settings.HyperionTypes.ToArray(),
            settings.HyperionMaxDepth) { UsesSlabs = TopicRules.Of(settings).BufferRules.Count == 0 };
}
