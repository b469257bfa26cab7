using Akka.Actor;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Event;

namespace FloodActors.Deployments;

/// <summary>Sends orders through the mediator to an actor on each node, which also takes the loss notices.</summary>
internal static class MediatorGateway
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(1);

    public static async Task SubscribeAsync(GatewayClient client, IActorRef mediator)
    {
        await mediator.Ask<SubscribeAck>(new Subscribe(client.Name, StartRecipient(client)), s_timeout);
        client.Send = one => one.Body.Number % 2 == 0
            ? mediator.Ask<PublishSucceeded>(new PublishWithAck(client.Name, one.Json, s_timeout), s_timeout)
            : Tell(mediator, new Akka.Cluster.Tools.PublishSubscribe.Publish(client.Name, one.Json));
    }

    public static async Task PutAsync(GatewayClient client, IActorRef mediator)
    {
        mediator.Tell(new Put(StartRecipient(client)));
        // Put has no acknowledgement, but the mediator handles its messages in order.
        await mediator.Ask<ActorIdentity>(new Identify(null), s_timeout);
        client.Send = one => Tell(mediator, new SendToAll($"/user/{client.Name}", one.Json));
    }

    private static IActorRef StartRecipient(GatewayClient client)
    {
        client.Receiver.System = client.System;
        var recipient = client.Receiver.Actor();
        client.System.EventStream.Subscribe<MessagesMissed>(recipient);
        client.System.EventStream.Subscribe<SubscriberLagged>(recipient);
        return recipient;
    }

    private static Task Tell(IActorRef mediator, object message)
    {
        mediator.Tell(message);
        return Task.CompletedTask;
    }
}
