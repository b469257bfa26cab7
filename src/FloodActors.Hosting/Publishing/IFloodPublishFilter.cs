namespace FloodActors.Hosting;

/// <summary>
/// Runs before <see cref="IFloodPublisher"/> or an outbox accepts a message, and can add headers or refuse the message.
/// The filter is resolved from the publisher's scope, so it can read the tenant of the current request or handler. A
/// publisher in a singleton service has no scope, and creates one for each message.
/// </summary>
/// <remarks>Filters run in the order of their registration.</remarks>
/// <example><code>builder.Services.AddFloodPublishFilter&lt;TenantHeaderFilter&gt;();</code></example>
public interface IFloodPublishFilter
{
    /// <summary>Filters one message. To refuse it, throw an exception, which the publishing code then gets.</summary>
    /// <param name="context">The message.</param>
    /// <typeparam name="T">The type as which the value is published.</typeparam>
    Task InvokeAsync<T>(PublishContext<T> context);
}

/// <summary>A message that is about to be published.</summary>
/// <param name="topic">The topic's name.</param>
/// <param name="value">The value.</param>
/// <typeparam name="T">The type as which the value is published.</typeparam>
public sealed class PublishContext<T>(string topic, T value)
{
    /// <summary>The topic's name.</summary>
    public string Topic { get; } = topic;

    /// <summary>The value.</summary>
    public T Value { get; } = value;

    /// <summary>The headers to send. They start as a copy of <see cref="PublishOptions.Headers"/>.</summary>
    public IDictionary<string, string> Headers { get; } = new Dictionary<string, string>();

    /// <summary>The token that was passed to <c>PublishAsync</c>.</summary>
    public CancellationToken Cancellation { get; init; }
}
