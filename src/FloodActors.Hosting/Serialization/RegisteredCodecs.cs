using Akka.DependencyInjection;

namespace FloodActors.Hosting;

/// <summary>Makes an <see cref="IFloodCodec{T}"/> service the default codec of its type.</summary>
internal static class RegisteredCodecs
{
    public static FloodCodecSetup Setup { get; } = new((system, codecType) =>
    {
        try
        {
            return DependencyResolver.For(system).Resolver.GetService(codecType);
        }
        catch (ObjectDisposedException)
        {
            // The host has been disposed, so its node rejects every message, whatever the codec.
            return null;
        }
    });
}
