[assembly: CollectionBehavior(MaxParallelThreads = 3)]

namespace FloodActors.Host.Tests;

/// <summary>
/// The collection for tests that load the machine or measure time or memory; they run sequentially with no other tests.
/// All other tests mostly wait for processes and run three at a time.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class ExclusiveCollection
{
    public const string Name = "alone";
}
