using Akka.Actor;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Event;
using FloodActors.PubSub;

namespace FloodActors.Adapters.Tests.Mediator;

[Trait("Tier", "Integration")]
[Collection(nameof(TestCluster))]
public sealed class UnmigratedMemberTests
{
    [Fact]
    public async Task Publisher_warns_once_about_each_member_of_its_role_that_runs_only_Akkas_mediator()
    {
        await using var cluster = new TestCluster(hocon: """
            akka { loglevel = WARNING, loggers = [] }
            akka.cluster { roles = [web], pub-sub.role = web }
            """);
        var (publisher, unmigrated, late) =
            (await cluster.AddAsync(), await cluster.AddAsync(), await cluster.AddAsync());
        var migrating = await cluster.AddAsync("flood-pubsub.publish-through = akka");
        DistributedPubSub.Get(await cluster.AddAsync("akka.cluster { roles = [db], pub-sub.role = db }"));
        DistributedPubSub.Get(unmigrated);
        var (warnings, warningsWhileMigrating) = (RecordWarnings(publisher), RecordWarnings(migrating));

        FloodPubSub.Get(migrating).Mediator.Tell(new Publish("prices", "EUR 1.08"));
        FloodPubSub.Get(publisher).Mediator.Tell(new Publish("prices", "EUR 1.09"));

        await Eventually.Holds(() => warnings.Any(), "the publisher has warned");
        Assert.Contains(AddressOf(unmigrated), Assert.Single(warnings));

        // Until now this member had no mediator at all, like a Lighthouse node.
        DistributedPubSub.Get(late);
        await Eventually.Holds(() => warnings.Last().Contains(AddressOf(late)), "the publisher has warned again");
        Assert.Equal(2, warnings.Count());
        Assert.Empty(warningsWhileMigrating);
    }

    private static string AddressOf(ActorSystem member) => $"{Akka.Cluster.Cluster.Get(member).SelfAddress} ";

    /// <summary>Returns a live view of a member's warnings about other members' mediators.</summary>
    private static IEnumerable<string> RecordWarnings(ActorSystem member)
    {
        var recorder = new RecordingSubscriber(member);
        member.EventStream.Subscribe(recorder.Ref, typeof(Warning));
        return Read();

        IEnumerable<string> Read()
        {
            foreach (var text in recorder.Messages.Select(warning => $"{((Warning)warning).Message}"))
                if (text.Contains("WithFloodPubSub")) yield return text;
        }
    }
}
