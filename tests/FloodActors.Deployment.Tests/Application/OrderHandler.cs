using FloodActors.Hosting;

namespace FloodActors.Deployments;

/// <summary>The handler class of every topic that has one.</summary>
internal sealed class OrderHandler(List<Receiver> receivers, Deployment? deployment = null) : IFloodHandler<OrderBody>
{
    public Task HandleAsync(MessageContext<OrderBody> context)
    {
        if (deployment?.SlowService == SlowServicePosition.BeforeHandler && !SlowService.IsRunning)
            Report.Violation("The handler was called while the service ahead of it was not running.");
        return receivers.First(one => one.Subscriber.Topic == context.Message.Topic).OnContext(context);
    }
}
