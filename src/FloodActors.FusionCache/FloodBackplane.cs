using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Backplane;

namespace FloodActors.FusionCache;

/// <summary>
/// The backplane of one cache. Notifications travel in the topic <c>fusioncache.CHANNEL</c>. When the node may have
/// missed notifications, the backplane clears the cache's memory level and leaves the distributed level unchanged.
/// </summary>
internal sealed class FloodBackplane : IFusionCacheBackplane
{
    private const string TopicPrefix = "fusioncache.";
    private const int MaxTopicLength = 128;

    private readonly Flood _flood;
    private readonly IFusionCache _cache;
    private readonly FusionCacheOptions _options;
    private readonly MemoryCache _memory;
    private readonly ILogger _logger;
    private readonly string _tagKeyPrefix;
    private volatile FloodTopic<BackplaneMessage>? _topic;
    private NotificationReceiver? _receiver;

    /// <summary>Creates the backplane of a cache.</summary>
    /// <param name="flood">The flood that links the instances.</param>
    /// <param name="cache">The cache that uses this backplane.</param>
    /// <param name="options">The options that the cache was created with.</param>
    /// <param name="memory">The memory cache that the cache was created with.</param>
    /// <param name="logger">Receives a warning whenever notifications were lost.</param>
    public FloodBackplane(
        Flood flood, IFusionCache cache, FusionCacheOptions options, MemoryCache memory,
        ILogger<FloodBackplane>? logger = null)
    {
        ArgumentNullException.ThrowIfNull(flood);
        ArgumentNullException.ThrowIfNull(cache);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(memory);
        (_flood, _cache, _options, _memory) = (flood, cache, options.Duplicate(), memory);
        _logger = logger ?? NullLogger<FloodBackplane>.Instance;
        _tagKeyPrefix = options.CacheKeyPrefix + options.InternalStrings.TagCacheKeyPrefix;
    }

    /// <summary>The locker that <c>WithFloodInvalidation</c> has installed, or null for a standard backplane.</summary>
    internal FillTrackingLocker? Fills { get; init; }

    /// <inheritdoc/>
    public async ValueTask SubscribeAsync(BackplaneSubscriptionOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (options is not { ChannelName: { } channel, IncomingMessageHandlerAsync: { } handler })
            throw new ArgumentException("The subscription needs a channel name and a handler.", nameof(options));
        if (options.CacheInstanceId != _cache.InstanceId)
            throw new InvalidOperationException(
                $"This backplane belongs to another cache than '{options.CacheName}'. Create one for each cache.");

        await UnsubscribeAsync().ConfigureAwait(false);
        var topic = _flood.Topic(TopicOf(channel), BackplaneMessageCodec.Instance);
        _topic = topic;
        if (!_options.IgnoreIncomingBackplaneNotifications)
        {
            var receiver = new NotificationReceiver(_cache, _options, _memory, Fills, handler, _logger);
            await receiver.StartAsync(topic, clearsAtFirstLink: Fills is null).ConfigureAwait(false);
            _receiver = receiver;
        }
        if (options.ConnectHandlerAsync is { } onConnect)
            await onConnect(new BackplaneConnectionInfo(isReconnection: false)).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public ValueTask UnsubscribeAsync() => Interlocked.Exchange(ref _receiver, null)?.DisposeAsync() ?? default;

    /// <summary>Publishes a notification, and completes when it is in this node's log.</summary>
    /// <inheritdoc/>
    /// <exception cref="FloodRejectedException">The node rejected it. FusionCache's auto-recovery retries.</exception>
    public ValueTask PublishAsync(
        BackplaneMessage message, FusionCacheEntryOptions options, CancellationToken token = default)
    {
        if (IsLocalFill(message, options)) return default;
        // The entry of a tag records a removal, so it must never be evicted.
        if (!_cache.HasDistributedCache && Fills?.IsFill(message, options) == false && message.CacheKey is { } key
            && !key.StartsWith(_tagKeyPrefix, StringComparison.Ordinal))
            Fills.OnLocalChange(key, message.Timestamp, isSet: message.Action == BackplaneMessageAction.EntrySet);
        return new(Topic.PublishAsync(message, PublishOptions.InMemory, token));
    }

    /// <inheritdoc/>
    public void Subscribe(BackplaneSubscriptionOptions options) =>
        SubscribeAsync(options).AsTask().GetAwaiter().GetResult();

    /// <inheritdoc/>
    public void Unsubscribe() => UnsubscribeAsync().AsTask().GetAwaiter().GetResult();

    /// <inheritdoc cref="PublishAsync"/>
    public void Publish(BackplaneMessage message, FusionCacheEntryOptions options, CancellationToken token = default) =>
        PublishAsync(message, options, token).AsTask().GetAwaiter().GetResult();

    /// <summary>
    /// Without a distributed level, other instances could only react to a fill by evicting their entries, and their own
    /// fills would evict this one in turn. A fill that bypasses the cached entry is a forced refresh, and is published.
    /// </summary>
    private bool IsLocalFill(BackplaneMessage message, FusionCacheEntryOptions options) =>
        !_cache.HasDistributedCache && Fills?.IsFill(message, options) == true && !options.SkipMemoryCacheRead;

    private FloodTopic<BackplaneMessage> Topic => _topic ?? throw new InvalidOperationException(
        $"The cache '{_cache.CacheName}' has not subscribed to its backplane yet. Set "
        + "FusionCacheOptions.WaitForInitialBackplaneSubscribe to true.");

    /// <summary>
    /// Returns a channel's flood topic. A name that is too long, is not printable ASCII or contains a wildcard is
    /// hashed.
    /// </summary>
    private static string TopicOf(string channel) =>
        TopicPrefix + (
            TopicPrefix.Length + channel.Length <= MaxTopicLength
            && channel.All(c => c is >= ' ' and <= '~' and not ('*' or '>'))
                ? channel : Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(channel))));
}
