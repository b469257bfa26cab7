namespace FloodActors.Subscriptions;

/// <summary>Calls the handler of a non-durable subscription once for each message.</summary>
/// <param name="invoker">Calls the handler.</param>
/// <param name="onEvent">Receives the subscription's events, or null.</param>
/// <param name="isSynchronous">True if the handler is an action, which has no asynchronous flow to mark.</param>
internal sealed class HandlerSink(HandlerInvoker invoker, Action<FloodEvent>? onEvent, bool isSynchronous = false)
    : SubscriberDeliverySink
{
    public override object Handler => invoker.Source;

    public override void OnMessage(FloodMessage message, bool isDrop)
    {
        if (!isSynchronous) BeginCall();
        var call = invoker.InvokeAsync(message, attempt: 1);
        Await(call.IsCompletedSuccessfully ? call : ObserveAsync(call, message));
    }

    public override void OnEvent(FloodEvent @event) => onEvent?.Invoke(@event);

    private async Task ObserveAsync(Task call, FloodMessage message)
    {
        try
        {
            await call.ConfigureAwait(false);
        }
        catch (UnreadableMessageException e)
        {
            ReportUndecodable(message, e.Message);
        }
        // The subscription cancelled its own handler because it is stopping, which is not a failure.
        catch (OperationCanceledException) when (invoker.IsAborted)
        {
            WasAbandoned = true;
        }
        // The handler is application code and may throw any exception.
        catch (Exception e)
        {
            OnFailure(e);
        }
    }
}
