using Akka.Actor;

namespace FloodActors.Forwarding;

/// <summary>
/// A decoded value with its message, as a subscribed actor receives it. This interface takes the place of Akka's
/// <c>ISurrogated</c>, which would also change what Hyperion writes: see <see cref="MessageEventSerializer"/>.
/// </summary>
internal interface IDelivery
{
    IDeliverySurrogate ToSurrogate();
}

/// <summary>The form in which Akka's JSON serializer carries an <see cref="IDelivery"/>.</summary>
internal interface IDeliverySurrogate
{
    IDelivery FromSurrogate(ActorSystem system);
}
