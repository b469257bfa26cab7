using System.Text.Json.Serialization;
using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace FloodActors.Hosting.Admin;

internal sealed record GroupsJson(IReadOnlyList<GroupJson> Groups)
{
    public static GroupsJson Of(IEnumerable<GroupStatus> groups, JobCounter? jobs = null) =>
        new([.. groups.Select(group => new GroupJson(
            group.Name, group.Topic, group.IsLocal, AdminJson.NameOf(group.State), group.Generation, group.Lag,
            group.InFlight, group.DeadLetters,
            [.. group.Members.Select(one => new MemberJson(
                one.Node, one.IsSelf, AdminJson.NameOf(one.State), one.Partitions, one.InFlight, one.Application))],
            group.Quorum is { } quorum ? new(quorum.HasMajority, quorum.Voters, quorum.MissingVoters) : null,
            group is { IsHealthy: true, OtherMembersProblems: [] }, [.. group.Problems, .. group.OtherMembersProblems],
            jobs?.RateOf(group), AdminJson.Time(group.OldestWaitingSince), PauseJson.Of(group),
            group.PassedOverByGuess))]);
}

internal sealed record GroupJson(
    string Name, [property: JsonIgnore(Condition = Never)] string? Topic, bool Local, string State, long Generation,
    long Lag, int InFlight, int DeadLetters, IReadOnlyList<MemberJson> Members,
    [property: JsonIgnore(Condition = Never)] QuorumJson? Quorum, bool Healthy, IReadOnlyList<string> Problems,
    double? Rate, string? OldestWaiting, PauseJson? Pause,
    [property: JsonIgnore(Condition = WhenWritingDefault)] long PassedOverByGuess);

[JsonIgnore(Condition = Never)]
internal sealed record PauseJson(string? Since, string? Until)
{
    public static PauseJson? Of(GroupStatus group) =>
        group.Pause is { } pause ? new(AdminJson.Time(pause.Since), AdminJson.Time(pause.Until)) : null;
}

internal sealed record MemberJson(
    string Node, bool Self, string State, int Partitions, int InFlight, string? Application);

internal sealed record QuorumJson(bool Majority, IReadOnlyList<string> Voters, IReadOnlyList<string> Missing);

internal sealed record SubscribersJson(IReadOnlyList<SubscriberJson> Subscribers)
{
    public static SubscribersJson Of(IEnumerable<NamedSubscriber> subscribers) =>
        new([.. subscribers.Select(one => new SubscriberJson(
            one.Name, one.Topic, one.IsPresent, one.Behind, AdminJson.Time(one.Oldest),
            (long)one.Running.TotalMilliseconds, one.SetAside, one.Trouble))]);
}

[JsonIgnore(Condition = Never)]
internal sealed record SubscriberJson(
    string Subscriber, string? Topic, bool Present, long Behind, string? Oldest, long RunningMs, int SetAside,
    string? Trouble);
