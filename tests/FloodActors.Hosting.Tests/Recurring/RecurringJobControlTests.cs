using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Jobs;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests <see cref="IFloodRecurringJobs"/>, and the options that control a recurring job.</summary>
[Trait("Tier", "Integration")]
public sealed class RecurringJobControlTests : RecurringJobTest
{
    private const string Nightly = "0 2 * * *", Rarely = "0 0 29 2 *", EverySecond = "* * * * * *";

    private IEnumerable<double> HoursOfRuns => Calls.Select(call => (call.Value.DueAt - Noon).TotalHours);

    [Fact]
    public async Task Manual_job_runs_for_each_trigger_and_is_listed_with_the_id_of_its_run()
    {
        var host = await StartWithClockAsync("@Manual");
        var ids = new List<MessageId>();
        for (var run = 0; run < 3; run++)
        {
            ids.Add(await JobsOf(host).TriggerAsync(Name));
            await host.Services.WhenFloodIdleAsync();
        }
        await AdvanceAsync(host, TimeSpan.FromDays(400));

        Assert.Equal(ids, Calls.Select(call => call.Message.Id));
        var job = Assert.Single(await JobsOf(host).ListAsync());
        Assert.True(job is { Registered.Cron: RecurringJobSchedule.Manual, NextRun: null, Problem: null });
        Assert.Equal((ids[^1], RecurringRunResult.Succeeded), (job.LastRun!.Id, job.LastRun.Result));
        var status = await host.Services.GetRequiredService<IFloodJobs>().GetStatusAsync(ids[0]);
        Assert.Equal((JobState.Succeeded, 0), (status.State, Assert.Single(MeasureOverdue())));
    }

    [Fact]
    public async Task Override_counts_from_the_call_survives_a_deployment_and_ends_with_its_removal()
    {
        var host = await StartWithClockAsync(Nightly, new() { TimeZone = "Asia/Tokyo" });
        await AdvanceAsync(host, TimeSpan.FromHours(2));

        // The occurrence of 22:00 in Tokyo has passed an hour ago.
        var job = await JobsOf(host).OverrideAsync(Name, "0 22 * * *");

        Assert.Equal((new(Nightly, "Asia/Tokyo"), new("0 22 * * *", "Asia/Tokyo")), (job.Registered, job.Override));
        Assert.Equal((Noon.AddHours(25), false), (job.NextRun, job.IsChangePending));
        await StopAsync(host);
        Clock.Advance(TimeSpan.FromDays(1));
        host = await StartWithClockAsync("0 3 * * *");
        await host.Services.WhenFloodIdleAsync();
        Assert.Equal([25], HoursOfRuns);
        Assert.Equal(new("0 3 * * *", "UTC"), Assert.Single(await JobsOf(host).ListAsync()).Registered);

        job = await JobsOf(host).RemoveOverrideAsync(Name);
        await AdvanceAsync(host, TimeSpan.FromDays(1));

        Assert.Equal((null, Noon.AddHours(39)), (job.Override, job.NextRun));
        Assert.Equal([25, 39], HoursOfRuns);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Job_that_was_turned_off_is_not_overdue_and_does_not_catch_up(bool byOverride)
    {
        var host = await StartWithClockAsync(Nightly);
        await host.Services.WhenFloodIdleAsync();
        await (byOverride ? JobsOf(host).TurnOffAsync(Name) : DeployAsync(RecurringJobSchedule.Manual));
        await AdvanceAsync(host, TimeSpan.FromDays(5));
        Assert.Equal((0, 0), (Assert.Single(MeasureOverdue()), (await ListAsync(host, "problems=true")).Count));

        await (byOverride ? JobsOf(host).RemoveOverrideAsync(Name) : DeployAsync(Nightly));
        await AdvanceAsync(host, TimeSpan.FromHours(1));
        Assert.Empty(Calls);
        await AdvanceAsync(host, TimeSpan.FromHours(13));

        Assert.Equal([134], HoursOfRuns);
        Assert.Empty(Log.With(Name));

        async Task DeployAsync(string cron)
        {
            await StopAsync(host);
            await (host = await StartWithClockAsync(cron)).Services.WhenFloodIdleAsync();
        }
    }

    [Theory, InlineData(Nightly), InlineData("0 3 * * *")]
    public async Task Job_that_was_turned_off_and_on_without_an_instance_does_not_catch_up(string deployedCron)
    {
        var host = await StartWithClockAsync(Nightly);
        await host.Services.WhenFloodIdleAsync();
        await StopAsync(host);
        host = await StartWithClockAsync(cron: null);
        Assert.True(await JobsOf(host).TurnOffAsync(Name) is { IsChangePending: true, Instances: 0 });
        Clock.Advance(TimeSpan.FromDays(5));
        await JobsOf(host).RemoveOverrideAsync(Name);
        await StopAsync(host);
        // A changed expression counts only from its deployment.
        if (deployedCron != Nightly) Clock.Advance(TimeSpan.FromDays(1));

        await (await StartWithClockAsync(deployedCron)).Services.WhenFloodIdleAsync();

        Assert.Empty(Calls);
    }

    [Fact]
    public async Task Repeated_override_or_removal_keeps_an_occurrence_that_is_due()
    {
        var host = await StartWithClockAsync(Nightly);
        Func<Task>[] calls =
            [() => JobsOf(host).OverrideAsync(Name, "0 1 * * *"), () => JobsOf(host).RemoveOverrideAsync(Name)];
        foreach (var call in calls)
        {
            await call();
            await FloodOf(host).PauseGroupAsync(Name);
            await AdvanceAsync(host, TimeSpan.FromDays(1));
            await call();
            await FloodOf(host).ResumeGroupAsync(Name);
            await host.Services.WhenFloodIdleAsync();
        }

        Assert.Equal([13, 38], HoursOfRuns);
    }

    [Theory, InlineData("0 25 * * *", null, "cron"), InlineData("", null, "cron")]
    [InlineData("0 12 * * ? *", null, "cron"), InlineData(Nightly, "Europe/Berlim", "timeZone")]
    public async Task Wrong_override_is_refused_and_changes_nothing(string cron, string? zone, string parameter)
    {
        var jobs = JobsOf(await StartWithClockAsync(Nightly));

        await Assert.ThrowsAsync<ArgumentException>(parameter, () => jobs.OverrideAsync(Name, cron, zone));
        await Assert.ThrowsAsync<KeyNotFoundException>(() => jobs.OverrideAsync("unknown", Nightly));

        Assert.Null(Assert.Single(await jobs.ListAsync()).Override);
    }

    [Fact]
    public async Task Instance_that_lacks_the_zone_of_an_override_says_so_and_does_not_fall_back()
    {
        var host = await StartWithClockAsync(Nightly);
        await host.Services.WhenFloodIdleAsync();

        await new RecurringJobStore(FloodOf(host), Name)
            .WriteAsync(new JobOverrideDto(Noon, new(Nightly, "Mars/Gale")));
        await Log.ExpectAsync("unknown time zone 'Mars/Gale'");
        Clock.Advance(TimeSpan.FromDays(1));

        Assert.True(await JobsOf(host).ListAsync() is [{ IsChangePending: true, Problem: not null, LastRun: null }]);
        await JobsOf(host).OverrideAsync(Name, "0 13 * * *");
        await AdvanceAsync(host, TimeSpan.FromHours(1));
        Assert.Equal([25], HoursOfRuns);
    }

    [Theory, InlineData("3", "00:00:01", 3), InlineData("30", "1.00:00:00", 1)]
    public async Task Attempts_and_backoff_come_from_the_options(string attempts, string delay, int expected)
    {
        Work = _ => throw new IOException("The disk is full.");
        var section = TestHostHelpers.Configuration(
            ("MaxAttempts", attempts), ("Backoff:Initial", delay), ("Backoff:Max", delay));
        var host = await StartWithClockAsync(Nightly, section.Get<RecurringJobOptions>());

        Clock.Advance(TimeSpan.FromHours(14));
        await host.Services.WhenFloodIdleAsync(skipBackoff: true);

        Assert.Equal(expected, Assert.Single(await FloodOf(host).GroupDeadLetters(Topic, Name).ListAsync()).Attempts);
    }

    [Fact]
    public void Default_attempts_take_the_times_that_the_guide_states()
    {
        var options = new RecurringJobOptions();
        var delays = Enumerable.Range(1, options.MaxAttempts!.Value - 1).Sum(n => options.Backoff.DelayAfter(n).Ticks);
        var all = TimeSpan.FromTicks(delays) + (options.HandlerTimeout * options.MaxAttempts.Value);

        var guide = File.ReadAllText(Repository.Beside("../../../docs/guides/recurring-jobs.md"));
        Assert.Contains($"add up to {delays / TimeSpan.TicksPerMinute} minutes", guide);
        Assert.Contains($"takes {all.TotalHours:F0} hours", guide);
    }

    [Fact]
    public async Task Dead_letters_are_evicted_oldest_first_after_a_restart()
    {
        Work = _ => throw new DeadLetterException("401");
        for (var day = 0; day < 4; day++)
        {
            var host = await StartWithClockAsync(Nightly, new() { MaxDeadLetters = 2 });
            await AdvanceAsync(host, TimeSpan.FromDays(1));
            var queue = FloodOf(host).GroupDeadLetters(Topic, Name);
            await Eventually.HoldsAsync(
                async () => (await queue.ListAsync()).Select(letter => letter.Message.Id).ToHashSet()
                    .SetEquals(Calls.TakeLast(2).Select(call => call.Message.Id)),
                "the newest dead letters remain");
            await StopAsync(host);
        }

        Assert.Equal(4, Calls.Count);
    }

    [Fact]
    public async Task Another_service_controls_the_job_and_deleting_the_job_removes_its_override()
    {
        var web = await StartNodeAsync("web", peer: null, cron: null);
        var worker = await StartNodeAsync("worker", TestHostHelpers.AddressOf(web), Rarely);
        await Eventually.HoldsAsync(async () => await JobsOf(web).ListAsync() is [{ Instances: 1 }], "it is listed");

        await JobsOf(web).OverrideAsync(Name, EverySecond);
        await Eventually.Holds(() => Calls.Count >= 2, "the override applies");
        await JobsOf(web).TurnOffAsync(Name);
        await Eventually.HoldsAsync(async () => await JobsOf(web).ListAsync() is [{ NextRun: null }], "the job is off");
        await worker.Services.WhenFloodIdleAsync();
        var id = await JobsOf(web).TriggerAsync(Name);

        await Eventually.Holds(() => Calls.Last().Message.Id == id, "the job that is off can be triggered");
        await StopAsync(worker);
        await Eventually.HoldsAsync(async () => await JobsOf(web).ListAsync() is [{ Instances: 0 }], "it has stopped");
        await FloodOf(web).DeleteGroupAsync(Topic, Name);
        Assert.Equal(default, await new RecurringJobStore(FloodOf(web), Name).ReadAsync());
    }

    private static IFloodRecurringJobs JobsOf(IHost host) => host.Services.GetRequiredService<IFloodRecurringJobs>();
}
