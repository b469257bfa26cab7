namespace FloodActors.Hosting;

/// <summary>
/// Gives loss notices to the handler type of <see cref="FloodHandlerHosting.AddFloodSubscriber"/>, for example so that
/// it can clear an injected cache. The handler is resolved from a new scope for each notice, without handler filters.
/// Consumer groups have no loss notices.
/// </summary>
public interface IFloodLossHandler
{
    /// <summary>
    /// Called between messages when the subscription has missed messages or may have. The method must not block.
    /// </summary>
    /// <param name="loss">
    /// <see cref="SubscriberLagged"/>, or <see cref="MessagesMissed"/>, which may concern other topics.
    /// </param>
    void OnMessagesLost(FloodEvent loss);
}
