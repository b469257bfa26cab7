namespace FloodActors.Tests;

/// <summary>Shortens common uses of a topic's public API.</summary>
public static class TopicExtensions
{
    extension<T>(FloodTopic<T> topic)
    {
        /// <summary>Subscribes a handler that completes synchronously.</summary>
        public Task<FloodSubscription> OnEachAsync(
            Action<MessageContext<T>> handle, SubscriptionOptions? options = null) => topic.SubscribeAsync(
            context =>
            {
                handle(context);
                return Task.CompletedTask;
            },
            options);

        /// <summary>Returns the current contents of the topic's map.</summary>
        public async Task<Dictionary<string, T>> ReadMapAsync()
        {
            await using var map = await topic.MapAsync();
            return map.ToDictionary();
        }

        /// <summary>Writes a key of the topic's map with a time to live.</summary>
        public async Task SetKeyAsync(string key, T value, TimeSpan timeToLive)
        {
            await using var map = await topic.MapAsync();
            await map.SetAsync(key, value, new() { TimeToLive = timeToLive });
        }

        /// <summary>Removes a key from the topic's map.</summary>
        public async Task RemoveKeyAsync(string key)
        {
            await using var map = await topic.MapAsync();
            await map.RemoveAsync(key);
        }

        /// <summary>Returns the message that holds each key's value, without waiting for the initial sync.</summary>
        public async Task<List<FloodMessage>> KeyedMessagesAsync() =>
            [.. (await topic.Flood.DataAsync()).Latest.Where(message => message.Topic == topic.Name)];

        /// <summary>Returns the message that holds a key's value, or null if the key has none.</summary>
        public async Task<FloodMessage?> KeyedMessageAsync(string key) =>
            (await topic.KeyedMessagesAsync()).Find(message => message.Key == key);
    }
}
