using Akka.Actor;
using Akka.Actor.Setup;

namespace FloodActors;

/// <summary>Lets a host give a temporary store to a flood that has no configured path.</summary>
/// <param name="isOnlyCache">
/// Given a flood's name, returns whether that flood can afford to lose its store, because its outbox keeps the
/// unfinished work in a database.
/// </param>
internal sealed class TemporaryStoreSetup(Func<ActorSystem, string, bool> isOnlyCache) : Setup
{
    /// <summary>Returns settings with a store in a new folder, which is deleted when the system terminates.</summary>
    public static FloodSettings WithTemporaryStore(ActorSystem system, FloodSettings settings, string folderPrefix)
    {
        var folder = Directory.CreateTempSubdirectory(folderPrefix);
        system.RegisterOnTermination(() => folder.Delete(recursive: true));
        return settings with { StorePath = Path.Combine(folder.FullName, "flood.db") };
    }

    public FloodSettings Apply(ActorSystem system, string name, FloodSettings settings) =>
        settings.StorePath.Length == 0 && isOnlyCache(system, name)
            ? WithTemporaryStore(system, settings, "flood-store-") : settings;
}
