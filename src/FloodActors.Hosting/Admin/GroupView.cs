namespace FloodActors.Hosting.Admin;

/// <summary>Lists the consumer groups, singleton tasks and durable subscriptions.</summary>
internal static class GroupView
{
    public static async Task<GroupsJson> ReadGroupsAsync(Flood flood, ListQuery query, CancellationToken cancellation)
    {
        try
        {
            var groups = await flood.GetGroupsAsync(cancellation).ConfigureAwait(false);
            return GroupsJson.Of(groups, flood.StateOf<JobCounter>());
        }
        catch (InvalidOperationException e) when (e is not ObjectDisposedException)
        {
            // The node cannot advertise its presence now, for example because its disk is full. That is no conflict.
            throw new FloodStoreException(e.Message, e);
        }
    }

    /// <summary>An entry that stores a consumer group's offset is reported with that group's lag.</summary>
    public static async Task<SubscribersJson> ReadSubscribersAsync(
        Flood flood, ListQuery query, CancellationToken cancellation)
    {
        var subscribers = await flood.Store.ListSubscriptionsAsync(cancellation).ConfigureAwait(false);
        var lags = (subscribers.Count == 0 ? [] : await flood.GetGroupsAsync(cancellation).ConfigureAwait(false))
            .Where(group => group.Topic is not null)
            .ToDictionary(group => (group.Name, group.Topic), group => (long?)group.Lag);
        return SubscribersJson.Of(subscribers.Select(one => ConsumerGroupOffsets.WithLag(one, lags.GetValueOrDefault)));
    }
}
