using Akka.Actor;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>Connects each kind of handler to each kind of consumption, as the guides describe.</summary>
internal sealed class OrderHandlers(Deployment deployment, int node)
{
    private const string Group = "billing";

    private static readonly ConsumerOptions<Order> s_groupOptions = new() { OrderingKey = one => one.OrderingKey() };

    private readonly Consumption _consumption = deployment.ConsumptionOf(node);

    private SubscriptionOptions Options =>
        new() { DurableName = _consumption == Consumption.Durable ? "audit" : null, OnMessagesLost = Report.Notice };

    /// <summary>Registers the handlers that the host starts.</summary>
    public void Register(IServiceCollection services)
    {
        if (deployment.Handler == HandlerKind.Class && _consumption == Consumption.Group)
            services.AddFloodConsumer<OrderHandler, Order>(Order.Topic, Group, s_groupOptions);
        else if (deployment.Handler == HandlerKind.Class)
            services.AddFloodSubscriber<OrderHandler, Order>(Order.Topic, Options);
        else if (_consumption == Consumption.Group)
            services.AddHostedService<ConsumerService>();
    }

    /// <summary>Subscribes the other handlers before the host starts, as the README does.</summary>
    public async Task SubscribeAsync(IServiceProvider services)
    {
        if (deployment.Handler == HandlerKind.Class || _consumption == Consumption.Group) return;
        var orders = services.GetRequiredService<Flood>().Topic<Order>(Order.Topic);
        var system = services.GetRequiredService<ActorSystem>();
        if (deployment.Handler == HandlerKind.Lambda) await orders.SubscribeAsync(HandleAsync, Options);
        else if (_consumption == Consumption.Plain) await orders.SubscribeAsync(system.ActorOf<OrderActor>());
        else await orders.SubscribeAsync(system.ActorOf<OrderActor>(), Options);
        Report.Subscribed();
    }

    private static Task HandleAsync(MessageContext<Order> context) => HandleAsync(context.Value, context.Message);

    private static async Task HandleAsync(Order order, FloodMessage message)
    {
        // Some calls are slow, so that a stop often finds a call in flight and a backlog.
        if (order.Number % 21 == 0) await Task.Delay(TimeSpan.FromMilliseconds(20));
        Report.Handled(order, message.IsLate);
    }

    private sealed class OrderHandler(Deployment deployment) : IFloodHandler<Order>
    {
        public Task HandleAsync(MessageContext<Order> context)
        {
            if (deployment.SlowService == SlowServicePosition.BeforeHandler && !SlowService.IsRunning)
                Report.Violation("The handler was called while the service ahead of it was not running.");
            return OrderHandlers.HandleAsync(context);
        }
    }

    private sealed class OrderActor : ReceiveActor
    {
        public OrderActor()
        {
            ReceiveAsync<TopicMessage<Order>>(message => HandleAsync(message.Value, message.Message));
            Receive<MessageContext<Order>>(context => HandleAsync(context).PipeTo(Sender, success: () => "done"));
            Receive<MessagesMissed>(Report.Notice);
            Receive<SubscriberLagged>(Report.Notice);
        }
    }

    private sealed class ConsumerService(Flood flood, ActorSystem system, Deployment deployment) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            var orders = flood.Topic<Order>(Order.Topic);
            await using var consumer = deployment.Handler == HandlerKind.Actor
                ? await orders.ConsumeAsync(Group, system.ActorOf<OrderActor>(), s_groupOptions, stoppingToken)
                : await orders.ConsumeAsync(Group, HandleAsync, s_groupOptions, stoppingToken);
            await Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}
