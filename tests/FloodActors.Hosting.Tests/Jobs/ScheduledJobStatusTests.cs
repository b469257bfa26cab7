using FloodActors.Jobs;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the state and the cancellation of jobs that no member has seen yet.</summary>
[Trait("Tier", "Integration")]
public sealed class ScheduledJobStatusTests : EnqueueTest
{
    [Fact]
    public async Task Jobs_that_are_cancelled_before_their_handler_has_ever_started_do_not_run()
    {
        var jobs = JobsOf(await StartAsync(services => services.AddFloodJob<SendWelcome>("welcome")));
        var tomorrow = DateTimeOffset.UtcNow.AddDays(1);
        var scheduled = await jobs.ScheduleAsync(new SendWelcome(1), tomorrow);
        var enqueued = await jobs.EnqueueAsync(new SendWelcome(2));
        var kept = await jobs.ScheduleAsync(new SendWelcome(3), DateTimeOffset.UtcNow);
        var waiting = await jobs.GetStatusAsync(scheduled);
        Assert.Equal((JobState.Waiting, tomorrow), (waiting.State, waiting.DueAt));

        Assert.Equal(JobCommandOutcome.Unchanged, (await jobs.RetryNowAsync(scheduled)).Outcome);
        Assert.Equal(JobCommandOutcome.Applied, (await jobs.CancelAsync(scheduled)).Outcome);
        Assert.Equal(JobCommandOutcome.Requested, (await jobs.CancelAsync(enqueued)).Outcome);
        var worker = await StartAsync(services => services.AddFloodJob<SendWelcome, Handler<SendWelcome>>("welcome"));

        await ExpectAsync((new SendWelcome(3), kept));
        Assert.Null(await FloodOf(worker).Services.Schedule.FindJobAsync(scheduled));
        var states = await Task.WhenAll(
            new[] { scheduled, enqueued, kept }.Select(id => JobsOf(worker).GetStatusAsync(id)));
        Assert.Equal([JobState.Cancelled, JobState.Cancelled, JobState.Succeeded], states.Select(one => one.State));
    }
}
