using Akka.Actor;
using Akka.Actor.Setup;

namespace FloodActors;

/// <summary>
/// Supplies the codecs that <see cref="Flood.Topic{T}(string)"/> uses instead of the default codec, for all floods of
/// an actor system. FloodActors.Hosting adds this setup to provide the codecs that are registered as services.
/// </summary>
/// <param name="find">Returns the instance of an <see cref="IFloodCodec{T}"/> type, or null if there is none.</param>
internal sealed class FloodCodecSetup(Func<ActorSystem, Type, object?> find) : Setup
{
    private readonly Func<ActorSystem, Type, object?> _find = find;

    /// <summary>Returns the codec that is registered for a type in a flood's actor system, or null.</summary>
    public static IFloodCodec<T>? Find<T>(Flood flood)
    {
        ArgumentNullException.ThrowIfNull(flood);
        return flood.Actor is ActorRefWithCell { Underlying.System: { } system }
            && system.Settings.Setup.Get<FloodCodecSetup>() is { HasValue: true } setup
            ? (IFloodCodec<T>?)setup.Value._find(system, typeof(IFloodCodec<T>)) : null;
    }
}
