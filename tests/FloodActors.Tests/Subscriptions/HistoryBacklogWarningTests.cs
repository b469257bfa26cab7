using FloodActors.Storage;
using FloodActors.Subscriptions;
using FloodActors.Tests.Subscriptions.Restarts;

namespace FloodActors.Tests.Subscriptions;

/// <summary>Tests when a subscriber that handles five messages a second is warned about history.</summary>
public sealed class HistoryBacklogWarningTests
{
    private readonly Handler _handler = new();
    private NodeRun _node = new();
    private int _received;

    [Theory, InlineData(1), InlineData(256)]
    public void Handler_is_warned_once_after_ten_seconds_of_history(int batchSize)
    {
        var subscriber = _node.Subscribe();
        Receive(1000, isHistory: true);

        Handle(subscriber, seconds: 9, batchSize);
        Assert.Empty(_node.Warnings);
        Handle(subscriber, seconds: 60, batchSize);

        Assert.Matches("'Printer' of 'numbers'.* 951 messages.*Live.*Oldest", Assert.Single(_node.Warnings));
        Assert.False(_node.State.Subscribers.HistoryWarning.IsWatching);
    }

    [Fact]
    public void Handler_that_resumes_after_a_restart_is_not_warned()
    {
        _node = new NodeRun(stored: new RecoveredState(1, default, Next: 0));
        _node.Subscribe();
        Receive(100, isHistory: false);
        _node.Stop();
        _node = new NodeRun(stored: new RecoveredState(1, default, Next: 100)
        {
            Recent = [.. _node.State.Log.Data], ResumePoints = _node.State.Subscribers.EncodeResumePoints(),
        });

        Handle(_node.Subscribe(), seconds: 11);

        Assert.Empty(_node.Warnings);
    }

    [Fact]
    public void Handler_that_is_slow_on_live_messages_between_short_histories_is_not_warned()
    {
        var subscriber = _node.Subscribe();
        Receive(40, isHistory: true);
        Receive(216, isHistory: false);
        Receive(40, isHistory: true);
        Receive(1000, isHistory: false);

        Handle(subscriber, seconds: 120);

        Assert.Empty(_node.Warnings);
        Assert.False(_node.State.Subscribers.HistoryWarning.IsWatching);
    }

    [Fact]
    public void Handler_that_has_unsubscribed_is_not_warned()
    {
        var subscriber = _node.Subscribe();
        Receive(1000, isHistory: true);
        Handle(subscriber, seconds: 9);

        _node.State.Subscribers.Remove(subscriber);
        _node.State.Tick(new(_node.State.Now + HistoryBacklogWarning.DelayMs, 0));

        Assert.Empty(_node.Warnings);
        Assert.False(_node.State.Subscribers.HistoryWarning.IsWatching);
    }

    private void Receive(int count, bool isHistory)
    {
        for (var i = 0; i < count; i++)
        {
            _node.Receive(++_received);
            _node.State.Log[_received - 1].PublishedAtMs = isHistory ? -1 : 0;
        }
    }

    private void Handle(Subscriber subscriber, int seconds, int batchSize = 256)
    {
        subscriber.Unfinished = _handler;
        for (var i = 0; i < seconds * 5; i++)
        {
            if (_handler.FinishedCount == subscriber.DeliveredMessages) _node.Pull(subscriber, batchSize);
            _node.State.Tick(new(_node.State.Now + 200, 0));
            _handler.FinishedCount++;
        }
    }

    private sealed class Handler : IUnfinishedMessages
    {
        public string DisplayName => "Printer";

        public long FinishedCount { get; set; }

        public long FinishedBatches => 0;

        public (long Position, long KeyChange)? UnfinishedFrom => null;

        public bool MayHaveUnfinishedMessages => false;
    }
}
