using Akka.Actor;
using Akka.Actor.Setup;

namespace FloodActors;

/// <summary>
/// Lets the hosting code give a store in a temporary folder to a flood that has no configured store path.
/// </summary>
/// <param name="isOnlyCache">
/// Given the actor system and a flood's name, returns whether that flood may have a temporary store. That is the case
/// if the flood's outbox keeps all unfinished work in a database, so that losing the store loses none of that work.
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
