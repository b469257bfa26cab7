using FloodActors.Groups.Records;
using FloodActors.Jobs;

namespace FloodActors.Groups.Tests;

/// <summary>Tests how a job's state follows from records, checkpoints and the members' answers.</summary>
public sealed class JobStateTests
{
    private static readonly MessageId Id = new(7, 1);
    private static readonly DateTimeOffset Noon = new(2027, 1, 15, 12, 0, 0, TimeSpan.Zero);
    private static readonly JobHistory Untried = JobHistory.Empty("billing");
    private static readonly MemberJobReport Idle = new("orders", "billing") { Partitions = 128 };

    private readonly GroupProgress _progress = new();

    [Fact]
    public void Completion_of_an_earlier_release_is_finished()
    {
        var status = Untried.Apply(Id, new WorkCompleted([Id]), "a", Noon).Status;

        Assert.True(status is { State: JobState.Finished, Node: "a", Duration: null, HasEnded: true });
    }

    [Fact]
    public void Conflicting_completions_give_the_same_outcome_in_every_order()
    {
        (MessageOutcomeKind? Kind, string Node, int Second)[] records =
        [
            (MessageOutcomeKind.Cancelled, "a", 0), (null, "b", 1), (MessageOutcomeKind.Succeeded, "c", 2),
            (MessageOutcomeKind.Succeeded, "d", 3),
        ];
        var random = new Random(1);
        for (var i = 0; i < 50; i++, random.Shuffle(records))
        {
            var history = records.Aggregate(
                Untried, (sofar, one) => sofar.Apply(Id, Completion(one.Kind), one.Node, Noon.AddSeconds(one.Second)));
            Assert.True(history.Status is { State: JobState.Succeeded, Node: "c" });
        }
    }

    [Fact]
    public void History_keeps_only_the_latest_failures_of_its_own_message()
    {
        var history = Enumerable.Range(1, 150).Aggregate(Untried, (sofar, count) => sofar.Apply(
            Id, new AttemptsRecorded([Failure(Id, count), Failure(new(7, 2), 1)]), "a", Noon));

        Assert.Equal(Enumerable.Range(51, 100), history.Status.Failures.Select(failure => failure.Attempt));

        static AttemptRecord Failure(MessageId id, int count) => new(id, count, AttemptState.Failed, crashes: 0);
    }

    [Theory, InlineData("did not answer within 2 s"), InlineData("is stopping")]
    public void State_is_unknown_if_a_silent_member_may_be_the_owner(string failure)
    {
        MemberAnswer silent = new("", "b", null, failure);

        var unknown = Resolve(new("", "a", Idle), silent);
        var owned = Resolve(new("", "a", Idle with { State = JobState.Waiting, IsOwner = true }), silent);

        Assert.Equal(JobState.Unknown, unknown.State);
        Assert.Contains($"the member on b {failure}", unknown.Note);
        Assert.True(owned is { State: JobState.Waiting, Note: null });
    }

    [Fact]
    public void State_is_unknown_until_the_others_have_taken_over_from_an_unreachable_member()
    {
        _progress.Checkpoints.Add(Checkpoint("b", GroupState.Active));

        Assert.Contains("the member on b cannot be reached", Resolve(new MemberAnswer("", "a", Idle)).Note);
        Assert.Equal(JobState.Waiting, Resolve(new MemberAnswer("", "a", Idle with { Partitions = 256 })).State);
        Assert.Equal(["b"], new JobStateResolver(Untried, _progress, []).FindUnconfirmed().Silent);
    }

    [Fact]
    public void Job_waits_if_the_successor_of_the_crashed_members_has_stopped()
    {
        _progress.Checkpoints.AddRange([Checkpoint("a", GroupState.Active), Checkpoint("b", GroupState.Active)]);
        _progress.Checkpoints.Add(Checkpoint("b", GroupState.Stopped) with { Generation = 2 });

        Assert.True(Resolve() is { State: JobState.Waiting, Note: "The group has no running member." });
        Assert.Equal(["a"], new JobStateResolver(Untried, _progress, []).FindUnconfirmed().Silent);
    }

    [Fact]
    public void Outcome_is_not_guessed_before_its_record_has_arrived()
    {
        var reported = Resolve(new MemberAnswer("", "a", Idle with { State = JobState.Finished }));
        _progress.Finished.Add(Id);

        Assert.All([reported, Resolve()], status => Assert.True(status is { State: JobState.Unknown, Note: not null }));
    }

    private static WorkCompleted Completion(MessageOutcomeKind? kind) => kind is null ? new([Id])
        : new([Id]) { Outcomes = new Dictionary<MessageId, MessageOutcome> { [Id] = new(kind.Value) } };

    private static CheckpointDto Checkpoint(string node, GroupState state) =>
        new(2, node, [], (int)state, 1, 128, 0, 0, [], []);

    private JobGroupStatus Resolve(params MemberAnswer[] members) =>
        new JobStateResolver(Untried, _progress, members).Resolve(Id, message: null);
}
