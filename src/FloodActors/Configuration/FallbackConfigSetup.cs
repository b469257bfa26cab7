using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;

namespace FloodActors.Sections;

/// <summary>Adds HOCON below all of the application's, before Akka creates dispatchers and loads extensions.</summary>
internal sealed class FallbackConfigSetup(Config fallback) : Setup
{
    private Config Fallback => fallback;

    /// <summary>
    /// Adds the fallback to a system that is being created. Akka has no hook for this step, but it creates the
    /// serializers early enough, so the library's internal serializer calls this method. Akka creates them again
    /// whenever a fallback is added to a running system, and those calls are ignored.
    /// </summary>
    public static void ApplyTo(ActorSystem system)
    {
        if (system.Serialization is not null) return;
        var settings = system.Settings;
        if (settings.Setup.Get<FallbackConfigSetup>() is { HasValue: true } setup)
            settings.InjectTopLevelFallback(setup.Value.Fallback);
        // A system that is created from the HOCON of an Akka.Hosting builder has neither the setup nor the defaults.
        else if (!LibraryDefaults.AreIn(settings.Config))
            settings.InjectTopLevelFallback(LibraryDefaults.Copy());
    }
}
