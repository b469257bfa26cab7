using FloodActors.Jobs;

namespace FloodActors.Groups.Tests;

internal static class JobClientExtensions
{
    public static FloodJobClient Jobs(this DurableNode node) => new(node.Flood);
}
