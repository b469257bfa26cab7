using FloodActors.Core;
using FloodActors.Deduplication;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Tests.Subscriptions.Restarts;

/// <summary>One run of a node without a host, whose only peer publishes numbered messages.</summary>
internal sealed class NodeRun
{
    public const long AfterStartupMs = 4000;

    private readonly Origin _publisher = new(7, "publisher", "");
    private readonly NodeLogRecorder _logged = new();
    private readonly Peer _peer;

    public NodeRun(byte[]? positions = null, RecoveredState? stored = null, bool hasWindow = true)
    {
        var settings = new FloodSettings { MessageId = MessageIdMode.Sequence };
        if (!hasWindow) settings = settings with { Capacity = 1, CatchUpWindow = TimeSpan.Zero };
        State = new FloodState(
            _logged, settings, new Origin(1, "self", ""), SeenSet.Create(settings, 1, salt: 1), stored: stored);
        _peer = State.Connect("publisher", _publisher.Incarnation);
        if (positions is not null) State.Subscribers.OnPreviousPositions(positions);
    }

    public FloodState State { get; }

    public List<string> Warnings => _logged.Warnings;

    public Subscriber Subscribe(
        string identity = SubscriberIdentity.Lambda, string topic = "numbers", bool resumes = true)
    {
        var subscriber = State.Subscribers.Add(wantsDrops: false, replay: false, topic);
        State.Subscribers.Start(subscriber, new(topic) { Identity = identity, Resumes = resumes });
        return subscriber;
    }

    public Peer OpenStream(string id) =>
        State.ConnectStream(id, incarnation: 9, new StreamPeer(id) { CatchUp = false });

    public void Receive(params int[] numbers) => Array.ForEach(numbers, number => Receive("numbers", number));

    public void Receive(string topic, int number)
    {
        var id = new MessageId(_publisher.Incarnation, (ulong)number);
        var message = new ReceivedRecord(RecordType.Message, id, PayloadKind.Bytes, 1, default)
        {
            Author = _publisher, Number = number,
            Header = MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "bytes")),
        };
        Assert.True(State.Receive(_peer, NodeStateHarness.Batch(message), new(State.Now, 0)));
    }

    /// <summary>Handles one batch, and returns its notices and the numbers of its messages.</summary>
    public List<object> Pull(Subscriber subscriber, int count = 100)
    {
        var batch = new SubscriberBatchDemand();
        State.Subscribers.OnDemand(subscriber, batch, count);
        State.Subscribers.Pull(subscriber, batch.Notices);
        return [.. batch.Notices.Select(item => item.Event ?? (object)item.Message!.Number)];
    }

    /// <summary>Removes the peer, so that only subscribers keep messages in the log.</summary>
    public void Evict()
    {
        State.Disconnect(_peer, keep: false, State.Now);
        State.Retention.Trim();
    }

    public byte[] Stop(bool hasGaps = false)
    {
        State.Subscribers.BeginShutdown(hasStartFailed: false);
        return State.Subscribers.HandOver(wallTicks: 1, hasGaps, State.Gaps.VectorSince(change: 0))!;
    }
}
