using FloodActors.Core;
using FloodActors.Durability;
using FloodActors.Links;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>Creates, holds and closes a node's links. A link stays in the table while its driver exists.</summary>
/// <param name="driver">Creates the link drivers.</param>
/// <param name="settings">The node's settings.</param>
/// <param name="self">The node's handshake information.</param>
/// <param name="state">The node's replication state.</param>
/// <param name="checkpoints">Null for a node without a store.</param>
internal sealed class LinkTable(
    INodeDriver driver, FloodSettings settings, NodeHandshakeInfo self, FloodState state,
    ReplicationCheckpoints? checkpoints)
{
    private readonly List<Link> _all = [];
    private readonly ContentIdHash? _hash = ContentIdHasher.Of(settings);

    /// <summary>All links, in order of creation.</summary>
    public List<Link> All
    {
        get
        {
            Walked += _all.Count;
            return _all;
        }
    }

    /// <summary>The number of links in any phase.</summary>
    public int Count => _all.Count;

    /// <summary>
    /// The number of links examined so far, assuming that each access to <see cref="All"/> examines all of them.
    /// Performance tests use it to check algorithmic complexity.
    /// </summary>
    public long Walked { get; private set; }

    /// <summary>The number of links that are up.</summary>
    public int UpCount => All.Count(link => link.IsUp);

    /// <summary>The addresses of the peers whose links are up.</summary>
    public IEnumerable<string> UpAddresses => All.Where(link => link.IsUp).Select(link => link.Where);

    /// <summary>The memory budget for partly received messages, shared by all links.</summary>
    public ReassemblyBudget Memory { get; } = new(settings.ReassemblyBytes);

    /// <summary>Creates an outbound link.</summary>
    public Link Dial(DialledAddress target, bool verifiesAddress)
    {
        var setup = NewSetup() with { VerifiesAddress = verifiesAddress };
        var link = new Link
        {
            Session = setup.Session, Target = target, Address = target.Address, ArrivedFrames = setup.ArrivedFrames,
        };
        _all.Add(link);
        link.Driver = driver.Dial(link, setup, target.Address.Text);
        return link;
    }

    /// <summary>Creates an inbound link.</summary>
    /// <param name="hello">The peer's hello.</param>
    /// <param name="sender">The sender of the hello.</param>
    /// <param name="address">The peer's verified address.</param>
    /// <param name="now">Milliseconds of the monotonic clock.</param>
    public void Accept(Hello hello, IHandshakeInitiator sender, FloodAddress address, long now)
    {
        var setup = NewSetup();
        setup = setup with
        {
            Peer = hello.Node,
            PeerSession = hello.Session,
            Self = setup.Self with
            {
                DroppedEcho = hello.Node.Dropped,
                // A node that is no replica recognises only the form of the hash that it has sent.
                SeedsHash = setup.Self.HasSeedsOf(hello.Node) ? hello.Node.SeedsHash : setup.Self.SeedsHash,
            },
        };
        var link = new Link
        {
            Session = setup.Session,
            HelloSession = hello.Session,
            Node = hello.Node,
            HeardAt = now,
            ArrivedFrames = setup.ArrivedFrames,
            Address = address,
            DroppedAnnounced = setup.Self.Dropped,
            DeletedAnnounced = setup.Self.Deleted,
        };
        _all.Add(link);
        link.Driver = driver.Accept(link, setup, sender);
    }

    /// <summary>Adds a link to a stream peer.</summary>
    public void Add(ExternalStreamLink link, Func<Link, ILinkDriver> start)
    {
        _all.Add(link);
        link.Driver = start(link);
    }

    /// <summary>Closes a link and sends the reason to the peer.</summary>
    public static void End(Link link, LinkEnd cause, string reason)
    {
        if (link.HasEnded) return;
        link.MarkEnding(new LinkCloseReason(cause, reason));
        link.Driver.End(cause, reason);
    }

    /// <summary>Removes a link whose driver has stopped. Returns false if the link was unknown.</summary>
    public bool Remove(Link link) => _all.Remove(link);

    /// <summary>
    /// Sends the delayed message id announcements now, and asks all peers to acknowledge promptly what they have
    /// received.
    /// </summary>
    public void RequestAcks()
    {
        state.AnnounceAll();
        foreach (var link in All)
            if (link.IsUp && link.Acknowledges) link.Driver.RequestAck();
    }

    /// <summary>
    /// The number of messages that this node has deleted from both memory and its store. The handshake reports this
    /// number to peers that have a store.
    /// </summary>
    private long Deleted => checkpoints?.First ?? 0;

    private LinkSetup NewSetup()
    {
        var log = state.Log;
        var info = self with
        {
            Dropped = log.Dropped, Deleted = Deleted, DroppedTombstoneVersion = state.Keys.TombstonesDroppedUpTo,
        };
        return new LinkSetup(settings, driver.Random(), info, _hash, Memory)
        {
            GetRemovedCounts = () => (log.Dropped, Deleted),
        };
    }
}
