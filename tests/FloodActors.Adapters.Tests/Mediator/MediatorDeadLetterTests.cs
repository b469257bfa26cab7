using Akka.Actor;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Event;
using FloodActors.PubSub;

namespace FloodActors.Adapters.Tests.Mediator;

/// <summary>Compares what the flood's mediator and Akka's write to each member's event stream and log.</summary>
public sealed class MediatorDeadLetterTests(TwoMemberClusterFixture cluster) : IClassFixture<TwoMemberClusterFixture>
{
    private const int MessageCount = 10;
    private static readonly TimeSpan Timeout = Eventually.DefaultTimeout;

    private readonly ActorSystem[] _members = [cluster.A, cluster.B];
    private readonly IActorRef[] _flood = [FloodPubSub.Get(cluster.A).Mediator, FloodPubSub.Get(cluster.B).Mediator];

    private readonly IActorRef[] _akka =
        [DistributedPubSub.Get(cluster.A).Mediator, DistributedPubSub.Get(cluster.B).Mediator];

    public enum Recipient { None, Registered, Removed, InGroup }

    public static IEnumerable<object[]> Placements =>
        from request in new[] { nameof(Publish), nameof(PublishWithAck), nameof(SendToAll) }
        from local in Enum.GetValues<Recipient>()
        from remote in Enum.GetValues<Recipient>()
        where local == Recipient.Registered || remote == Recipient.Registered
        select new object[] { request, local, remote };

    [Theory]
    [MemberData(nameof(Placements))]
    public async Task Delivered_messages_cause_the_same_dead_letters_and_log_entries_as_with_Akkas_mediator(
        string request, Recipient local, Recipient remote) =>
        Assert.Equal(await RunAsync(_akka, request, [local, remote]), await RunAsync(_flood, request, [local, remote]));

    [Theory]
    [InlineData(nameof(Publish))]
    [InlineData(nameof(SendToAll))]
    public async Task Message_without_any_recipient_is_a_dead_letter_only_with_Akkas_mediator(string request)
    {
        Recipient[] nowhere = [Recipient.None, Recipient.None];
        Assert.Equal([(MessageCount, MessageCount), (0, 0)], await RunAsync(_akka, request, nowhere));
        Assert.Equal([(0, 0), (0, 0)], await RunAsync(_flood, request, nowhere));
    }

    /// <summary>Publishes on the first member, checks the deliveries, and returns each member's counts.</summary>
    private async Task<(int DeadLetters, int LogEntries)[]> RunAsync(
        IActorRef[] mediators, string request, Recipient[] placement)
    {
        var topic = $"{Guid.NewGuid()}";
        var recipients = new List<RecordingSubscriber>();
        var markers = new List<RecordingSubscriber>();
        foreach (var (member, mediator, kind) in _members.Zip(mediators, placement))
        {
            var recipient = new RecordingSubscriber(member, topic);
            await RegisterAsync(mediator, topic, recipient.Ref, kind);
            if (kind == Recipient.Registered) recipients.Add(recipient);
            markers.Add(await RecordingSubscriber.SubscribeAsync(member, $"{topic}-{markers.Count}", null, mediator));
        }
        // Akka propagates a member's registrations in order, and the marker topic is the last.
        await Eventually.HoldsAsync(
            async () => (await _akka[0].Ask<CurrentTopics>(GetTopics.Instance, Timeout)).Topics.Contains($"{topic}-1"),
            "the registry has propagated");
        var recorders = _members.Select(RecordEvents).ToList();

        var publisher = new RecordingSubscriber(_members[0]);
        object[] messages = [.. Enumerable.Range(0, MessageCount)];
        foreach (var message in messages) mediators[0].Tell(Wrap(request, topic, message), publisher.Ref);
        foreach (var (index, marker) in markers.Index())
        {
            mediators[0].Tell(new Publish($"{topic}-{index}", "end"));
            await marker.ExpectAsync("end");
        }

        foreach (var recipient in recipients) await recipient.ExpectAsync(messages);
        return await Task.WhenAll(_members.Zip(recorders, (member, recorder) => CountAsync(member, topic, recorder)));
    }

    private static object Wrap(string request, string topic, object message) => request switch
    {
        nameof(Publish) => new Publish(topic, message),
        nameof(PublishWithAck) => new PublishWithAck(topic, message, Timeout),
        _ => new SendToAll($"/user/{topic}", message),
    };

    private static async Task RegisterAsync(IActorRef mediator, string topic, IActorRef actor, Recipient kind)
    {
        if (kind == Recipient.None) return;
        var group = kind == Recipient.InGroup ? "group" : null;
        mediator.Tell(new Put(actor));
        await mediator.Ask<SubscribeAck>(new Subscribe(topic, actor, group), Timeout);
        if (kind != Recipient.Removed) return;
        mediator.Tell(new Remove($"/user/{topic}"));
        await mediator.Ask<UnsubscribeAck>(new Unsubscribe(topic, actor), Timeout);
    }

    private static RecordingSubscriber RecordEvents(ActorSystem member)
    {
        var recorder = new RecordingSubscriber(member);
        member.EventStream.Subscribe(recorder.Ref, typeof(AllDeadLetters));
        member.EventStream.Subscribe(recorder.Ref, typeof(LogEvent));
        return recorder;
    }

    private static async Task<(int, int)> CountAsync(ActorSystem member, string topic, RecordingSubscriber recorder)
    {
        // A dead letter passes through these mailboxes, in this order.
        string[] paths =
            [$"/system/distributedPubSubMediator/{topic}", "/system/deadLetterListener", $"{recorder.Ref.Path}"];
        foreach (var path in paths) await member.ActorSelection(path).Ask<ActorIdentity>(new Identify(0), Timeout);
        member.EventStream.Unsubscribe(recorder.Ref);
        return (
            recorder.Messages.Count(@event => @event is AllDeadLetters and not SuppressedDeadLetter),
            recorder.Messages.OfType<LogEvent>().Count(IsAboutPublishing));

        // The cluster and its links log at any time, for example about a late heartbeat.
        static bool IsAboutPublishing(LogEvent entry) =>
            $"{entry}".Contains("dead letter")
            || entry.LogSource.Contains("mediator", StringComparison.OrdinalIgnoreCase);
    }
}
