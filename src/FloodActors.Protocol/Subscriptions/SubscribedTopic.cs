using System.Text;

namespace FloodActors.Subscriptions;

/// <summary>
/// A topic or wildcard pattern that has local subscribers. Other topics have no state here and exist only in message
/// headers.
/// </summary>
internal sealed class SubscribedTopic
{
    private readonly SubjectTrie? _pattern; // holds only this pattern
    private byte[]? _matchedHeader; // consecutive messages share their header

    public SubscribedTopic(string name, bool isPattern)
    {
        Name = Encoding.UTF8.GetBytes(name);
        if (isPattern) (_pattern = new SubjectTrie()).Set(Name, this);
    }

    /// <summary>The topic or pattern in UTF-8.</summary>
    public byte[] Name { get; }

    /// <summary>The name by which the store and the topic buffers select messages; null for a pattern.</summary>
    public byte[]? ExactName => _pattern is null ? Name : null;

    /// <summary>
    /// The position of the newest message that may belong to the topic. A subscriber beyond it has nothing to scan.
    /// </summary>
    public long Last { get; set; }

    /// <summary>True if a subscriber has stopped for the shutdown, so that new messages remain unhandled.</summary>
    public bool HasStopped { get; set; }

    /// <summary>The positions of the stopped or expected subscribers that have not missed a message yet.</summary>
    public List<SubscriberPosition> WithoutBacklog { get; } = [];

    public bool HasAbsentSubscribers => HasStopped || WithoutBacklog.Count > 0;

    public List<Subscriber> Subscribers { get; } = [];

    /// <summary>The number of the topic's subscribers that have a backlog.</summary>
    public int Awake { get; set; }

    /// <summary>
    /// An index of the log positions of the topic's messages. It reaches back at least to the last time that none of
    /// the topic's subscribers had a backlog.
    /// </summary>
    public TopicBacklogIndex Backlog { get; } = new();

    public bool Has(FloodMessage message)
    {
        if (message.Header is not { } header) return false;
        if (header == _matchedHeader) return true;
        var isMatch = _pattern?.Match(header, into: null) ?? MessageHeader.TopicOf(header).SequenceEqual(Name);
        if (isMatch) _matchedHeader = header;
        return isMatch;
    }
}
