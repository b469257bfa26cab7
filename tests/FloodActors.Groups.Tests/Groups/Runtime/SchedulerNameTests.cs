using Akka.Event;
using FloodActors.Groups.Records;
using FloodActors.ScheduledMessages;

namespace FloodActors.Groups.Tests;

public sealed class SchedulerNameTests
{
    /// <summary>A member warns only of listed classes, so a renamed scheduler must list none.</summary>
    [Theory, InlineData(typeof(MessageScheduler), 0), InlineData(typeof(SchedulerNameTests), 1)]
    public void Checkpoints_list_the_applications_classes_but_not_the_scheduler(Type handler, int hashes)
    {
        var task = new GroupDefinition(topic: null, MessageScheduler.Name, keyVersion: "", voters: []);

        Assert.Equal(hashes, new NameConflictDetector(task, "shop", [handler], NoLogger.Instance).ClassHashes.Count);
    }
}
