namespace FloodActors.Presence;

/// <summary>Shares one subscription among the holders of a topic, and ends it when the last has released it.</summary>
internal sealed class TopicObservers(Flood flood)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Topic, string Codec), (Task<IAsyncDisposable> Started, int Holders)> _all = [];

    /// <summary>Completes when the topic is observed. Call <see cref="Release"/> even if the task fails.</summary>
    public Task HoldAsync(FloodTopic<object> topic, Action<TopicMessage<object>> onUpdate)
    {
        var name = (topic.Name, topic.Codec.Name);
        lock (_gate)
        {
            var (started, holders) = _all.TryGetValue(name, out var held) ? held : (topic.ObserveAsync(onUpdate), 0);
            _all[name] = (started, holders + 1);
            return started;
        }
    }

    public void Release(FloodTopic<object> topic)
    {
        var name = (topic.Name, topic.Codec.Name);
        Task<IAsyncDisposable> started;
        lock (_gate)
        {
            (started, var holders) = _all[name];
            _all[name] = (started, holders - 1);
            if (holders > 1) return;
            _all.Remove(name);
        }
        // The holders have already received the exception of a subscription that failed to start.
        if (started.IsCompletedSuccessfully)
            BackgroundWork.Start(flood, "stop observing a topic", () => started.Result.DisposeAsync().AsTask());
    }
}
