using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests that a cancelled run of a recurring job causes no alert, and does not stop the job.</summary>
public sealed class CancelledRunTests : RecurringJobTest
{
    [Theory, InlineData(JobState.Running), InlineData(JobState.Retrying)]
    public async Task Cancelled_run_is_not_owed_and_the_next_occurrence_runs(JobState state)
    {
        Work = call => state == JobState.Running
            ? Task.Delay(Timeout.Infinite, call.Cancellation) : throw new RetryAfterException(TimeSpan.FromHours(5));
        var host = await StartAsync(
            services => services.AddSingleton<TimeProvider>(Clock).AddFloodRecurringJob<Report>(Name, "0 2 * * *"),
            ("Isolated", "true"));
        var jobs = host.Services.GetRequiredService<IFloodJobs>();
        await host.Services.WhenFloodIdleAsync();
        Clock.Advance(TimeSpan.FromHours(15));
        await Eventually.HoldsAsync(
            async () => Calls.TryPeek(out var call) && (await jobs.GetStatusAsync(call.Message.Id)).State == state,
            "the run has started");

        await jobs.CancelAsync(Calls.First().Message.Id);

        await Eventually.HoldsAsync(async () => await ResultAsync(host) == "cancelled", "the run is cancelled");
        await Eventually.Holds(() => MeasureOverdue() is [0], "no run is overdue");
        Assert.Empty(await ListAsync(host, "problems=true"));
        Work = _ => Task.CompletedTask;
        Clock.Advance(TimeSpan.FromDays(1));
        await host.Services.WhenFloodIdleAsync();
        Assert.Equal((2, "succeeded"), (Calls.Count, await ResultAsync(host)));
    }
}
