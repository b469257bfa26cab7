using FloodActors.Jobs;

namespace FloodActors.Together.Tests;

internal static class JobClientExtensions
{
    public static FloodJobClient Jobs(this TogetherNode node) => new(node.Flood);
}
