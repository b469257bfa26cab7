using FloodActors.Storage;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// A topic that is configured not to be stored leaves gaps in the stored log. They must not count as message loss.
/// </summary>
public sealed class UnstoredTopicTests
{
    [Fact]
    public void Store_that_counts_gaps_of_an_unstored_topic_as_losses_is_detected()
    {
        for (var seed = 1UL; seed <= 5000; seed++)
        {
            var options = RandomSchedule.Create(seed, Weather.Rough);
            if (options.Disks.Count == 0
                || !options.Appends.Any(append => append.Topic == RandomSchedule.TransientTopic))
                continue;
            if (Simulator.Run(options, new CountsGapsAsLosses()).Broken is not { } broken) continue;
            Assert.Equal(Guarantee.Everywhere, broken.Guarantee);
            Assert.Null(Simulator.Run(options).Broken);
            return;
        }
        Assert.Fail("No random simulation detected the injected bug.");
    }

    private sealed class CountsGapsAsLosses : Mutation
    {
        public override WriteBatch Writing(WriteBatch writeBatch) => writeBatch with { Unstored = 0 };
    }
}
