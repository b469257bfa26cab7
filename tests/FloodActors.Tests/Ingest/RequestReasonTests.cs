using FloodActors.Ingest;

namespace FloodActors.Tests.Ingest;

public sealed class RequestReasonTests
{
    private const long Now = 10_000;

    [Fact]
    public void Request_time_names_the_rule_that_chose_it()
    {
        var peer = new NodeStateHarness(settings => settings).Connect("peer", 10);
        var schedule = new RequestSchedule();
        var due = new AnnouncedMessageFetchState { Size = 100, Since = Now, RequestAt = Now };

        Assert.Equal((false, RequestReason.ExpectedArrival), Decide(due));
        Assert.Equal((true, RequestReason.ExpectedArrival), Decide(due with { RequestAt = Now + 1 }));
        Assert.Equal(
            (false, RequestReason.Immediate), Decide(due with { RequestAt = AnnouncedMessageFetchState.Immediately }));
        Assert.Equal((true, RequestReason.LargeMessage), Decide(due with { Size = 1 << 20 }, isLargeArriving: true));
        Assert.Equal((true, RequestReason.Silence), Decide(due with { Since = 0, RequestAt = 2 * Now }));
        schedule.OnPushed(frameBytes: 1 << 20, logBytes: 1 << 20, maxLag: 32 << 20, Now);
        Assert.Equal((true, RequestReason.Backlog), Decide(due));

        (bool Waits, RequestReason) Decide(AnnouncedMessageFetchState announced, bool isLargeArriving = false)
        {
            var (at, reason) = schedule.DueAt(ref announced, peer, bytesAhead: 0, isLargeArriving, Now);
            return (at > Now, reason);
        }
    }
}
