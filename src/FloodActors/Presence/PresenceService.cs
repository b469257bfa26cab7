using System.Diagnostics;
using Akka.Actor;
using Akka.Event;

namespace FloodActors.Presence;

/// <summary>
/// Drives a flood's <see cref="LinkStateDatabase"/>: feeds it the node's links, the advertisements of other nodes and
/// the time, and publishes the advertisements that it produces.
/// </summary>
internal sealed class PresenceService
{
    private const long NotifyDelayMs = LinkStateDatabase.CoalesceMs / 2;

    /// <summary>
    /// The TTL of this node's advertisement, when it must expire by itself. It is long enough to survive two missed
    /// renewals.
    /// </summary>
    private static readonly TimeSpan Ttl = TimeSpan.FromMilliseconds(3.5 * LinkStateDatabase.RenewIntervalMs);

    private readonly Lock _gate = new();
    private readonly Flood _flood;
    private readonly FloodTopic<NodeAdvertisement> _topic;
    private readonly LinkStateDatabase _database;
    private readonly Dictionary<string, (string Address, ulong Incarnation)> _authors = []; // by key
    private readonly string _key;
    private readonly Timer _timer;
    private HashSet<ulong> _linkedWriters = [];
    private TaskCompletionSource _changed = NewSignal();
    private (long Version, IReadOnlyList<FloodNode> List) _nodes = (-1, []);
    private long _timerDueAt = long.MaxValue;
    private long _notifiedVersion = -1;
    private long _linkQueriesSent;
    private long _linkQueryApplied;
    private long? _checkTopologyAt;
    private bool _hasWarnedAboutTopology;
    private bool _isRunning;

    private PresenceService(Flood flood)
    {
        _flood = flood;
        _topic = flood.Topic(NodeAdvertisement.Topic, NodeAdvertisement.Codec);
        Address = flood.Actor.Path.ToStringWithAddress(((IInternalActorRef)flood.Actor).Provider.DefaultAddress);
        _key = NodeAdvertisement.KeyOf(Address);
        using var process = Process.GetCurrentProcess();
        _database = new LinkStateDatabase(
            new NodeAdvertisement(Address, NameOf(flood), process.StartTime.ToUniversalTime(), [], [])
            {
                SupportsAddressed = true, Application = ApplicationNameSetup.NameIn(BackgroundWork.SystemOf(flood)),
            });
        _timer = new Timer(_ => BackgroundWork.Start(flood, "update the list of nodes", OnTimerAsync));
        EphemeralKeys = new EphemeralKeys(flood, this);
    }

    /// <summary>This node's address.</summary>
    public string Address { get; }

    /// <summary>
    /// Manages the flood's ephemeral keys, which exist only while the node that wrote them is reachable. Every node
    /// that runs this service expires the keys of unreachable nodes.
    /// </summary>
    public EphemeralKeys EphemeralKeys { get; }

    /// <summary>
    /// Completes at the next change of the reachable nodes or their advertisements. Changes that occur together are
    /// signalled once.
    /// </summary>
    public Task Changed
    {
        get
        {
            lock (_gate) return _changed.Task;
        }
    }

    /// <summary>The reachable nodes, this node first. The same instance is returned until something changes.</summary>
    public IReadOnlyList<FloodNode> Nodes
    {
        get
        {
            lock (_gate)
            {
                if (_nodes.Version == _database.Version) return _nodes.List;
                var passive = _database.Passive.Select(
                    address => new FloodNode(address, address) { Links = [.. _database.LinksOf(address)] });
                _nodes = (_database.Version, [.. _database.Present.Select(ToNode), .. passive]);
                return _nodes.List;
            }
        }
    }

    /// <summary>The advertisements of the reachable nodes, this node's first.</summary>
    public IReadOnlyList<NodeAdvertisement> Present
    {
        get
        {
            lock (_gate) return [.. _database.Present];
        }
    }

    private static long Now => Environment.TickCount64;

    /// <summary>Returns the name under which a node advertises itself.</summary>
    public static string NameOf(Flood flood)
    {
        if (flood.Settings.NodeName is { Length: > 0 } name) return name;
        var address = ((IInternalActorRef)flood.Actor).Provider.DefaultAddress;
        return $"{address.Host}:{address.Port}";
    }

    /// <inheritdoc cref="LinkStateDatabase.HasNodeNamed"/>
    public bool KnowsNode(string name)
    {
        lock (_gate) return _database.HasNodeNamed(name);
    }

    /// <inheritdoc cref="LinkStateDatabase.IsReachable"/>
    public bool IsReachable(string address)
    {
        lock (_gate) return _database.IsReachable(address);
    }

    /// <summary>
    /// Whether an advertisement (a node's published description of itself) comes from a process that is known to run:
    /// this node, or a peer to which this node has a link. Any other advertisement may have been loaded from a store,
    /// and may describe a process that has ended.
    /// </summary>
    public bool IsFromLinkedProcess(NodeAdvertisement node)
    {
        lock (_gate) return node.Address == Address || _linkedWriters.Contains(node.Writer);
    }

    /// <inheritdoc cref="LinkStateDatabase.HasLeft"/>
    public bool HasLeft(string address)
    {
        lock (_gate) return _database.HasLeft(address);
    }

    /// <summary>Records the graceful leave of a peer, unless its successor has already advertised itself.</summary>
    public void OnPeerLeft(ulong incarnation)
    {
        lock (_gate)
        {
            foreach (var (address, writer) in _authors.Values)
                if (writer == WriterOf(new MessageId(incarnation, 0))) _database.OnPeerLeft(address, Now);
            Schedule(NotifyDelayMs);
        }
    }

    /// <inheritdoc cref="LinkStateDatabase.PathTo"/>
    /// <param name="address">The other node's address.</param>
    /// <param name="isReachable">True if there is any path to the node.</param>
    public ulong[]? PathTo(string address, out bool isReachable)
    {
        lock (_gate)
        {
            isReachable = _database.IsReachable(address);
            return _database.PathTo(address);
        }
    }

    /// <summary>
    /// Identifies the incarnation that wrote a keyed value. The low bits are left out, because they change when a value
    /// with a TTL is reissued after a restart with a wrong clock.
    /// </summary>
    public static ulong WriterOf(MessageId value) => value.High >> 32;

    /// <summary>
    /// Returns the process ids (incarnations) of the nodes that wrote the current advertisements, and the subset of
    /// those nodes that is reachable.
    /// </summary>
    public (HashSet<ulong> Advertised, HashSet<ulong> Reachable) Incarnations()
    {
        lock (_gate)
        {
            var reachable = _authors.Values.Where(author => _database.IsReachable(author.Address));
            return (
                [.. _authors.Values.Select(author => author.Incarnation)],
                [.. reachable.Select(author => author.Incarnation)]);
        }
    }

    /// <summary>
    /// Reads a peer's advertisement directly from the local key-value map, which may be ahead of this service's
    /// subscription. Returns null if the peer has no valid advertisement.
    /// </summary>
    public async Task<FloodNode?> ReadPeerAsync(string address)
    {
        try
        {
            var record = await _topic.FindLatestAsync(NodeAdvertisement.KeyOf(address)).ConfigureAwait(false);
            if (record?.Value.Address != address) return null;
            lock (_gate)
            {
                // A path to the peer requires its advertisement, so do not wait for the subscription to deliver it.
                if (!_authors.ContainsKey(record.Key!)) OnRecord(record);
                return ToNode(record.Value);
            }
        }
        catch (UndecodablePayloadException)
        {
            return null; // The subscription reports the record.
        }
    }

    /// <summary>
    /// Changes this node's advertisement. The change is published after a short delay, so that several changes are sent
    /// together.
    /// </summary>
    public void Describe(Func<NodeAdvertisement, NodeAdvertisement> change)
    {
        lock (_gate)
        {
            _database.Update(change, Now);
            Schedule(NotifyDelayMs);
        }
    }

    /// <summary>
    /// Changes this node's advertisement and publishes it immediately, so that the change is not lost if the node shuts
    /// down right afterwards.
    /// </summary>
    public async Task PublishAsync(Func<NodeAdvertisement, NodeAdvertisement> change)
    {
        Task published;
        lock (_gate)
        {
            _database.Update(change, Now);
            published = _database.Flush(Now) is { } record ? AppendAsync(record) : Task.CompletedTask;
            Schedule(NotifyDelayMs);
        }
        await Task.WhenAny(published, _flood.Completion).ConfigureAwait(false);
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    public static async Task<PresenceService> StartAsync(Flood flood)
    {
        var presence = new PresenceService(flood);
        await presence.PublishFirstAsync().ConfigureAwait(false);
        await presence._topic.ObserveAsync(presence.OnRecord, presence.OnEvent, replay: true).ConfigureAwait(false);
        flood.ObserveLinks(() => BackgroundWork.Start(flood, "read the links of this node", presence.QueryLinksAsync));
        await presence.QueryLinksAsync().ConfigureAwait(false);
        lock (presence._gate)
        {
            presence._isRunning = true;
            presence.Schedule(NotifyDelayMs);
        }
        ReachableNodesGauge.Add(presence, flood);
        BackgroundWork.AfterEnd(flood, presence.Stop);
        presence.EphemeralKeys.Start();
        return presence;
    }

    /// <summary>
    /// Publishes this node's first advertisement, which replaces the one from before the restart. It must already list
    /// the links. Otherwise the nodes behind this one would briefly appear unreachable.
    /// </summary>
    private async Task PublishFirstAsync()
    {
        // Ignore invalid records here, because the subscription reports them when it replays the topic.
        foreach (var record in await _topic.ListLatestAsync().ConfigureAwait(false))
            if (HasMatchingKey(record)) OnRecord(record);
        await QueryLinksAsync().ConfigureAwait(false);
        Task<AppendResult> append;
        lock (_gate)
        {
            _database.Republish(Now);
            append = AppendAsync(_database.Flush(Now)!);
        }
        var result = await append.ConfigureAwait(false);
        if (result is Rejected { Rejection: var rejection })
            throw new InvalidOperationException($"This node cannot advertise its presence: {rejection.Message}");
        lock (_gate) _authors[_key] = (Address, WriterOf(((Appended)result).Id));
    }

    private static bool HasMatchingKey(TopicMessage<NodeAdvertisement> record) =>
        record.Key == NodeAdvertisement.KeyOf(record.Value.Address);

    private FloodNode ToNode(NodeAdvertisement record) => new(record.Address, record.Name)
    {
        IsSelf = record.Address == Address,
        Since = record.Since,
        Application = record.Application,
        About = record.About,
        Shares = [.. record.Shares.Select(share => share.Name)],
        Answers = record.Answers,
        Links = [.. _database.LinksOf(record.Address)],
    };

    private void OnRecord(TopicMessage<NodeAdvertisement> record)
    {
        var isValid = record.IsRemoval || HasMatchingKey(record);
        if (!isValid) InvalidRecords.Report(_flood, _topic.Name, record.Origin, "The key does not match 'address'.");
        lock (_gate)
        {
            if (record.Key == _key)
            {
                if (record.IsRemoval || !isValid) _database.Republish(Now);
            }
            else if (record.IsRemoval)
            {
                if (_authors.Remove(record.Key!, out var author)) _database.OnAdvertisement(author.Address, null, Now);
            }
            else if (isValid)
            {
                var node = record.Value with { Writer = WriterOf(record.Id) };
                _authors[record.Key!] = (node.Address, node.Writer);
                _database.OnAdvertisement(node.Address, node, Now);
            }
            Schedule(NotifyDelayMs);
        }
    }

    private void OnEvent(FloodEvent @event)
    {
        if (@event is not MessageUndecodable invalid) return;
        InvalidRecords.Report(_flood, invalid);
        // If the invalid record has replaced this node's own advertisement, publish the advertisement again. Otherwise
        // this node would be invisible to nodes that start later.
        if (invalid.Message.Key == _key) Republish();
    }

    private void Republish()
    {
        lock (_gate)
        {
            _database.Republish(Now);
            Schedule(NotifyDelayMs);
        }
    }

    private async Task QueryLinksAsync()
    {
        long query;
        Task<IReadOnlyList<PeerInfo>> response;
        lock (_gate) (query, response) = (++_linkQueriesSent, _flood.PeersAsync());
        var peers = await response.ConfigureAwait(false);
        lock (_gate)
        {
            // Ignore an outdated response. The node responds in order, but the continuations may run in any order.
            if (query < _linkQueryApplied) return;
            _linkQueryApplied = query;
            var linked = peers.Where(peer => peer.Connected && ActorPath.TryParse(peer.Address, out _)).ToList();
            _linkedWriters = [.. linked.Select(peer => WriterOf(new MessageId(peer.Incarnation, 0)))];
            _database.OnLinks(linked.Select(peer => new LocalNodeLink(peer.Address, peer.Dialled)), Now);
            Schedule(NotifyDelayMs);
        }
    }

    /// <summary>
    /// Makes the update timer fire after at most the given delay. The timer is never postponed, so continuous changes
    /// cannot keep it from firing.
    /// </summary>
    private void Schedule(long delayMs)
    {
        if (!_isRunning || Now + delayMs >= _timerDueAt) return;
        _timerDueAt = Now + delayMs;
        _timer.Change(delayMs, Timeout.Infinite);
    }

    private Task OnTimerAsync()
    {
        lock (_gate)
        {
            if (!_isRunning) return Task.CompletedTask;
            var now = Now;
            _timerDueAt = long.MaxValue;
            // Schedule the next run first, so that the timer keeps firing even if the code below throws.
            Schedule(LinkStateDatabase.RetentionMs / 6);
            if (_notifiedVersion != _database.Version)
            {
                _notifiedVersion = _database.Version;
                _changed.TrySetResult();
                _changed = NewSignal();
                // Wait until the links have settled, because nodes that join through a seed briefly form a star.
                if (!_hasWarnedAboutTopology) _checkTopologyAt = now + (2 * _flood.Settings.PeerTimeoutMs);
            }
            if (now >= _checkTopologyAt) CheckTopology();
            else if (_checkTopologyAt is { } checkAt) Schedule(checkAt - now);
            List<Task> appends = _database.NextAdvertisement(now) is { } record ? [AppendAsync(record)] : [];
            if (_database.DueAt is { } due) Schedule(Math.Max(1, due - now));
            appends.AddRange(_database.FindExpired(now).Select(
                gone => _topic.RemoveAsync(NodeAdvertisement.KeyOf(gone))));
            return Task.WhenAll(appends);
        }
    }

    private void CheckTopology()
    {
        _checkTopologyAt = null;
        if (_database.FindSinglePointOfFailure() is not var (group, node)) return;
        _hasWarnedAboutTopology = true;
        _flood.Log.Warning(
            "The members of the group '{Group}' are connected only through {Node}, so they repeat each other's work "
                + "while that node is down. Give every node Seeds (flood.seeds) instead of Peers, and an address that "
                + "the others can dial",
            group, node);
    }

    /// <summary>
    /// Publishes this node's advertisement. The caller must hold the lock, so that advertisements are appended in
    /// order.
    /// </summary>
    private async Task<AppendResult> AppendAsync(NodeAdvertisement record)
    {
        var options = new AppendOptions { Key = _key, Lifetime = _database.NeedsTtl ? Ttl : null };
        var result = await _topic.AppendAsync(record, options).ConfigureAwait(false);
        if (result is Rejected) Republish();
        return result;
    }

    private void Stop()
    {
        ReachableNodesGauge.Remove(this);
        lock (_gate) _isRunning = false;
        _timer.Dispose();
    }
}
