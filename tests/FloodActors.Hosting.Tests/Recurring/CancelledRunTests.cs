using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests that a cancelled run of a recurring job causes no alert, and does not stop the job.</summary>
public sealed class CancelledRunTests : RecurringJobTest
{
    private readonly FakeTimeProvider _clock = new(new(2027, 1, 1, 12, 0, 0, TimeSpan.Zero));

    [Theory, InlineData(JobState.Running), InlineData(JobState.Retrying)]
    public async Task Cancelled_run_is_not_owed_and_the_next_occurrence_runs(JobState state)
    {
        Work = call => state == JobState.Running
            ? Task.Delay(Timeout.Infinite, call.Cancellation) : throw new RetryAfterException(TimeSpan.FromHours(5));
        var host = await StartAsync(
            services => services.AddSingleton<TimeProvider>(_clock).AddFloodRecurringJob<Report>(Name, "0 2 * * *"),
            ("Isolated", "true"));
        var jobs = host.Services.GetRequiredService<IFloodJobs>();
        await host.Services.WhenFloodIdleAsync();
        _clock.Advance(TimeSpan.FromHours(15));
        await Eventually.HoldsAsync(
            async () => Calls.TryPeek(out var call) && (await jobs.GetStatusAsync(call.Message.Id)).State == state,
            "the run has started");

        await jobs.CancelAsync(Calls.First().Message.Id);

        await Eventually.HoldsAsync(async () => await ResultAsync(host) == "cancelled", "the run is cancelled");
        await Eventually.Holds(() => MeasureOverdue() is [0], "no run is overdue");
        Assert.Empty(await ListAsync(host, "problems=true"));
        Work = _ => Task.CompletedTask;
        _clock.Advance(TimeSpan.FromDays(1));
        await host.Services.WhenFloodIdleAsync();
        Assert.Equal((2, "succeeded"), (Calls.Count, await ResultAsync(host)));
    }
}
