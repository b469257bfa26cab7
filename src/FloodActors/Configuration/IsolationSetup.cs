using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Event;

namespace FloodActors;

/// <summary>
/// Separates every flood of an actor system from its configured peers and store. The setup applies after all other
/// settings, so it also covers settings made in code, and floods that the application starts itself.
/// </summary>
internal sealed class IsolationSetup : Setup
{
    /// <summary>
    /// The container's clock, unless it is the system's. A delay that a handler requests ends when it has elapsed on
    /// this clock or in real time, so a clock that stands still blocks nothing.
    /// </summary>
    public TimeProvider? Clock { get; init => field = value == TimeProvider.System ? null : value; }

    public static bool IsIn(ActorSystem system) => system.Settings.Setup.Get<IsolationSetup>().HasValue;

    /// <summary>Returns settings without peers, and with a temporary store in place of a configured one.</summary>
    public static FloodSettings Isolate(ActorSystem system, string name, FloodSettings settings)
    {
        EscapingLogger.For(system, typeof(Flood)).Info(
            "Flood '{Flood}' is isolated: it dials no peers, and discards its messages when it stops", name);
        settings = settings with { Peers = [], Seeds = [] };
        if (settings.StorePath.Length == 0) return settings;
        var folder = Directory.CreateTempSubdirectory("flood-isolated-");
        system.RegisterOnTermination(() => folder.Delete(recursive: true));
        return settings with { StorePath = Path.Combine(folder.FullName, "flood.db") };
    }
}
