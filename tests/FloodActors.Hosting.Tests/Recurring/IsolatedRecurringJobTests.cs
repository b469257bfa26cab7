using System.Diagnostics;
using System.Text.Json;
using FloodActors.Compatibility;
using FloodActors.Diagnostics;
using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Jobs;
using Guides;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests recurring jobs as an application does: on an isolated node, with a fake clock.</summary>
public sealed class IsolatedRecurringJobTests : RecurringJobTest
{
    private static readonly DateTimeOffset FirstNight = Noon.AddHours(14);

    private IEnumerable<DateTimeOffset> Runs => Calls.Select(call => call.Value.DueAt);

    [Fact]
    public async Task Job_runs_once_when_theClock_passes_each_occurrence_in_its_zone()
    {
        var host = await StartAsync(options: new() { TimeZone = "Asia/Tokyo" });
        await AdvanceAsync(host, TimeSpan.FromHours(4.9));
        Assert.Empty(Calls);
        Assert.Equal(Noon.AddHours(5), Assert.Single(await ListAsync(host)).GetProperty("nextRun").GetDateTimeOffset());

        await AdvanceAsync(host, TimeSpan.FromHours(1));
        await AdvanceAsync(host, TimeSpan.FromDays(1));

        Assert.Equal([Noon.AddHours(5), Noon.AddHours(29)], Runs);
        Assert.Equal(("succeeded", 0), (await ResultAsync(host), Assert.Single(MeasureOverdue())));
        Assert.Empty(Log.Warnings);
    }

    [Fact]
    public async Task Occurrence_is_handled_in_a_span_of_the_job_s_group()
    {
        // Listeners are process-wide, so this one samples no span of the tests that run in parallel.
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == FloodDiagnostics.ActivitySourceName,
            Sample = (ref options) => options.Tags?.Contains(new("messaging.consumer.group.name", Name)) == true
                ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
        };
        ActivitySource.AddActivityListener(listener);
        Activity? span = null;
        Work = _ => Task.FromResult(span = Activity.Current);
        var host = await StartAsync();

        await AdvanceAsync(host, TimeSpan.FromDays(1));

        Assert.NotNull(span);
        Assert.Equal(("flood process", ActivityKind.Consumer), (span.OperationName, span.Kind));
        string[] attributes = ["destination.name", "consumer.group.name", "message.id"];
        Assert.Equal(
            [Topic, Name, $"{Assert.Single(Calls).Message.Id}"],
            attributes.Select(name => span.GetTagItem($"messaging.{name}")));
    }

    /// <summary>The id pins the payload. If it changed, two releases would each run the same occurrence.</summary>
    [Fact]
    public async Task Separate_nodes_give_an_occurrence_the_same_id_whatever_their_settings()
    {
        var first = await StartAsync(AddJob, ("Isolated", "true"));
        var second = await StartAsync(
            services => AddJob(services.AddSingleton(FloodCodec.Json<JobOccurrence>(JsonSerializerOptions.Default))),
            ("Isolated", "true"), ("Topics:0", "*: may-repeat"), ("Trace", "true"));

        await AdvanceAsync(first, TimeSpan.FromDays(1));
        await second.Services.WhenFloodIdleAsync();

        Assert.Equal(
            Enumerable.Repeat("7ccc2a3de12fd3a4f691b33dcb1087f8", 2), Calls.Select(call => $"{call.Message.Id}"));
        Assert.Equal("""{"job":"report","dueAt":"2027-01-02T02:00:00+00:00"}""", $"{Calls.First().Message.AsJson()}");

        void AddJob(IServiceCollection services) =>
            services.AddSingleton<TimeProvider>(Clock).AddFloodRecurringJob<Report>("report", "0 2 * * *");
    }

    [Fact]
    public async Task Long_run_is_followed_by_one_run_for_the_occurrences_that_it_has_outlasted()
    {
        var release = new TaskCompletionSource();
        Work = _ => release.Task;
        var host = await StartAsync();
        for (var day = 0; day < 4; day++)
        {
            Clock.Advance(TimeSpan.FromDays(1));
            await Eventually.Holds(() => !Calls.IsEmpty, "the first run begins");
            // The wait wakes the job's task, which must publish nothing.
            await Assert.ThrowsAsync<TimeoutException>(
                () => host.Services.WhenFloodIdleAsync(TimeSpan.FromMilliseconds(100)));
        }
        Assert.Equal(("running", 0), (await ResultAsync(host), Assert.Single(MeasureOverdue())));
        Assert.Contains("in progress", await RefusalToTriggerAsync(host));

        release.SetResult();
        await host.Services.WhenFloodIdleAsync();

        Assert.Equal([FirstNight, FirstNight.AddDays(3)], Runs);
        Assert.Contains("from 2027-01-03 02:00:00Z to 2027-01-05 02:00:00Z", Assert.Single(Log.Warnings));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Pause_of_a_week_leaves_no_backlog_and_at_most_one_run(bool skips)
    {
        var host = await StartAsync(options: new() { MaxDelay = skips ? TimeSpan.FromHours(1) : null });
        await host.Services.WhenFloodIdleAsync();
        await FloodOf(host).PauseGroupAsync(Name);
        for (var day = 0; day < 7; day++) await AdvanceAsync(host, TimeSpan.FromDays(1));
        Assert.Equal((0, 0), (FloodOf(host).GetLocalGroups().Sum(group => group.Lag), MeasureOverdue().Single()));
        Assert.Contains("paused", await RefusalToTriggerAsync(host));

        await FloodOf(host).ResumeGroupAsync(Name);
        await host.Services.WhenFloodIdleAsync();

        Assert.Equal(skips ? [] : [FirstNight.AddDays(6)], Runs);
        Assert.Equal(skips, (await ListAsync(host, "problems=true")).Count == 1);
    }

    [Theory, InlineData("0 2 * * *", 21), InlineData("0,10 2 * * *", 10)]
    public async Task Failing_run_is_retried_for_an_hour_or_until_the_next_occurrence(string cron, int attempts)
    {
        Work = context =>
        {
            // The test skips the backoff, so the handler lets that time pass.
            if (context.Attempt > 1) Clock.Advance(TimeSpan.FromSeconds(Math.Min(300, 1 << (context.Attempt - 2))));
            throw new InvalidOperationException("Cannot save.", new IOException("The disk is full."));
        };
        var host = await StartAsync(cron);

        Clock.SetUtcNow(FirstNight);
        await host.Services.WhenFloodIdleAsync(skipBackoff: true);

        var letter = Assert.Single(await FloodOf(host).GroupDeadLetters(Topic, Name).ListAsync());
        Assert.Equal((attempts, attempts, "failed"), (letter.Attempts, Calls.Count, await ResultAsync(host)));
        Assert.Equal((long)(Clock.GetUtcNow() - FirstNight).TotalSeconds, Assert.Single(MeasureOverdue()));
        Assert.Contains("disk is full", Assert.Single(await ListAsync(host, "problems=true")).Text("problem"));

        Work = _ => Task.CompletedTask;
        await TriggerAsync(host);
        await host.Services.WhenFloodIdleAsync();

        Assert.Equal((Clock.GetUtcNow(), 0), (Runs.Last(), Assert.Single(MeasureOverdue())));
        Assert.Empty(await ListAsync(host, "problems=true"));
    }

    [Fact]
    public async Task Run_that_follows_a_crash_does_not_hide_that_the_job_is_overdue()
    {
        var host = await StartAsync();
        await new RecurringJobStore(FloodOf(host), Name)
            .WriteAsync(new JobRunDto(Noon, "crashed", Noon, JobRunDto.Running));
        var (problem, overdue) = ((string?)null, 0L);
        Work = async _ =>
        {
            await Eventually.HoldsAsync(async () => await ResultAsync(host) == "running", "the run is listed");
            problem = Assert.Single(await ListAsync(host)).Text("problem");
            await Eventually.Holds(() => (overdue = MeasureOverdue().Single()) > 0, "the job is overdue");
        };

        await AdvanceAsync(host, TimeSpan.FromDays(1));

        Assert.Contains("its process died", problem);
        Assert.Equal(TimeSpan.FromHours(10).TotalSeconds, overdue);
        Assert.Empty(await ListAsync(host, "problems=true"));
    }

    [Fact]
    public async Task Attempt_that_times_out_at_the_next_occurrence_is_not_retried()
    {
        Work = context =>
        {
            if (Calls.Count > 1) return Task.CompletedTask;
            Clock.Advance(TimeSpan.FromDays(1));
            return Task.Delay(Timeout.Infinite, context.Cancellation);
        };
        var host = await StartAsync(options: new() { HandlerTimeout = TimeSpan.FromSeconds(2) });

        await AdvanceAsync(host, TimeSpan.FromDays(1));

        Assert.Equal([FirstNight, FirstNight.AddDays(1)], Runs.Distinct());
        Assert.Equal(1, Assert.Single(await FloodOf(host).GroupDeadLetters(Topic, Name).ListAsync()).Attempts);
    }

    [Theory]
    [InlineData("a b", "@daily", "UTC", "ASCII letters"), InlineData("a.", "@daily", "UTC", "single dots")]
    [InlineData("", "@daily", "UTC", "1 to 80"), InlineData("taken", "@daily", "UTC", "added twice")]
    [InlineData("job", "0 25 * * *", "UTC", "Hours"), InlineData("job", "0 2 * *", "UTC", "day of the week")]
    [InlineData("job", "0 0 30 2 *", "UTC", "No date"), InlineData("job", null, "UTC", "It is empty")]
    [InlineData("job", "H 2 * * *", "UTC", "invalid cron")]
    [InlineData("job", "0 0 2 * * ? 2027", "UTC", "invalid cron")]
    [InlineData("job", "@daily", "Europe/Berlim", "IANA"), InlineData("job", "@daily", "", "IANA")]
    public void Invalid_registration_says_what_to_change(string name, string? cron, string zone, string advice)
    {
        var services = new ServiceCollection().AddFloodRecurringJob<Report>("taken", "@daily");

        var error = Assert.Throws<ArgumentException>(
            () => services.AddFloodRecurringJob<Report>(name, cron!, new() { TimeZone = zone }));

        Assert.Contains(advice, error.Message);
    }

    [LinuxFact, Trait("Tier", "Integration")]
    public async Task System_without_time_zone_data_accepts_UTC_and_says_what_to_install_for_another_zone()
    {
        var output = await Dotnet.RunAsync(
            Folder, packageCache: "", "env", $"TZDIR={Folder}", "dotnet", typeof(TimeZoneProgram).Assembly.Location,
            TimeZoneProgram.Name);

        Assert.Contains("'Europe/Berlin'. The system has no time zone data. Install the package tzdata", output);
    }

    [Fact]
    public async Task Flood_with_sequence_ids_does_not_start_with_a_job()
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(
            services => services.AddFloodRecurringJob<Report>(Name, "@daily"),
            ("Isolated", "true"), ("MessageId", "sequence")));

        Assert.Contains("message-id = content", error.Message);
    }

    private Task<IHost> StartAsync(string cron = "0 2 * * *", RecurringJobOptions? options = null) => StartAsync(
        services => services.AddSingleton<TimeProvider>(Clock).AddFloodRecurringJob<Report>(Name, cron, options),
        ("Isolated", "true"));

    private async Task<string> RefusalToTriggerAsync(IHost host) =>
        (await Assert.ThrowsAsync<InvalidOperationException>(() => TriggerAsync(host))).Message;
}
