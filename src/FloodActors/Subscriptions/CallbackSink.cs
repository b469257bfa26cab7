namespace FloodActors.Subscriptions;

/// <summary>
/// Passes each message and event to the matching delegates of an application's <see cref="FloodCallbacks"/>.
/// </summary>
internal sealed class CallbackSink(FloodCallbacks callbacks) : SubscriberDeliverySink
{
    public override bool WantsDrops => callbacks.WantsDrops;

    public override object Handler => callbacks;

    public override bool IsListed => callbacks.WantsMessages;

    public static SubscriptionDescription Describe(FloodCallbacks callbacks) => new()
    {
        Identity = SubscriberIdentity.NodeCallbacks,
        IsExemptFromHistoryWarning = callbacks.BelongsToLibrary || !callbacks.WantsMessages,
        LogsLoss = callbacks is { OnLag: null, OnEvent: null, OnEventAsync: null },
    };

    public override void OnMessage(FloodMessage message, bool isDrop)
    {
        if (isDrop)
        {
            callbacks.OnDrop?.Invoke(message);
        }
        else
        {
            if (!message.IsOwn) callbacks.OnMessage?.Invoke(message);
            callbacks.OnChange?.Invoke(message);
        }
        if (callbacks.OnEvent is not null || callbacks.IsAwaited) InvokeEventCallbacks(EventOf(message, isDrop));
    }

    public override void OnEvent(FloodEvent @event)
    {
        switch (@event)
        {
            case PeerConnected connected:
                callbacks.OnConnect?.Invoke(connected.Peer);
                break;
            case PeerDisconnected disconnected:
                callbacks.OnDisconnect?.Invoke(disconnected.Peer, disconnected.Reason);
                break;
            case PeerLagged lagged:
                callbacks.OnLag?.Invoke(lagged.Peer, lagged.Skipped);
                break;
            case SubscriberLagged lagged:
                callbacks.OnLag?.Invoke(null, lagged.Skipped);
                break;
        }
        InvokeEventCallbacks(@event);
    }

    /// <summary>Invokes <c>OnEvent</c> and the asynchronous callbacks.</summary>
    private void InvokeEventCallbacks(FloodEvent floodEvent)
    {
        callbacks.OnEvent?.Invoke(floodEvent);
        if (callbacks.IsAwaited) Await(() => CallAsync(floodEvent));
    }

    private async Task CallAsync(FloodEvent floodEvent)
    {
        if (callbacks.OnMessageAsync is { } onMessage && floodEvent is MessageReceived received)
            await onMessage(received.Message).ConfigureAwait(false);
        if (callbacks.OnEventAsync is { } onEvent) await onEvent(floodEvent).ConfigureAwait(false);
    }
}
