using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;

namespace FloodActors.Sections;

/// <summary>Adds HOCON below all of the application's, before Akka creates dispatchers and loads extensions.</summary>
internal sealed class FallbackConfigSetup(Config fallback) : Setup
{
    private Config Fallback => fallback;

    /// <summary>
    /// Applies the system's setup, if it has one. The library's serializer calls this method, because it is the first
    /// object of the library that receives the system. Akka creates the serializers again whenever a fallback is added
    /// to a running system, and those calls are ignored.
    /// </summary>
    public static void ApplyTo(ActorSystem? system)
    {
        if (system is { Serialization: null }
            && system.Settings.Setup.Get<FallbackConfigSetup>() is { HasValue: true } setup)
            system.Settings.InjectTopLevelFallback(setup.Value.Fallback);
    }
}
