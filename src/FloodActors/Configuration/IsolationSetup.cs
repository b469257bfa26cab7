using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Event;

namespace FloodActors;

/// <summary>
/// Separates every flood of an actor system from its configured peers and store. The setup applies after all other
/// settings, so it also covers settings made in code, and floods that the application starts itself.
/// </summary>
/// <param name="clock">The container's clock, or null.</param>
/// <param name="floodsThatNeedStores">The names of the floods that get a store even if none is configured.</param>
internal sealed class IsolationSetup(TimeProvider? clock, HashSet<string> floodsThatNeedStores) : Setup
{
    /// <summary>
    /// The container's clock, unless it is the system's. A delay that a handler requests ends when it has elapsed on
    /// this clock or in real time, so a clock that stands still blocks nothing.
    /// </summary>
    public TimeProvider? Clock { get; } = clock == TimeProvider.System ? null : clock;

    /// <summary>
    /// Whether <see cref="Isolate"/> leaves the configured store in place instead of substituting a temporary one. The
    /// library's own tests set this property when they need both the fake <see cref="Clock"/>, which only this setup
    /// provides, and a node whose data survives a restart of that node.
    /// </summary>
    public bool KeepsStore { get; init; }

    public static IsolationSetup? Of(ActorSystem system) => system.Settings.Setup.Get<IsolationSetup>().Value;

    public static bool IsIn(ActorSystem system) => Of(system) is not null;

    /// <summary>Returns settings without peers, and with a temporary store if one is configured or needed.</summary>
    public FloodSettings Isolate(ActorSystem system, string name, FloodSettings settings)
    {
        EscapingLogger.For(system, typeof(Flood)).Info(
            "Flood '{Flood}' is isolated: it dials no peers, and discards its messages when it stops", name);
        settings = settings with { Peers = [], Seeds = [] };
        if (KeepsStore || (settings.StorePath.Length == 0 && !floodsThatNeedStores.Contains(name))) return settings;
        return TemporaryStoreSetup.WithTemporaryStore(system, settings, "flood-isolated-");
    }
}
