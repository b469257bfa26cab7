using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests that a recurring job recovers from faults, and tells the operator the truth about them.</summary>
[Trait("Tier", "Integration")]
public sealed class RecurringJobFaultTests : RecurringJobTest
{
    private const string Rarely = "0 0 29 2 *";

    [Fact]
    public async Task Long_outage_leaves_only_the_newest_dead_letters_and_counts_the_others()
    {
        Work = _ => throw new HttpRequestException("401");
        var host = await StartIsolatedAsync("* * * * * *");
        for (var second = 0; second < 103; second++) await AdvanceAsync(host, TimeSpan.FromSeconds(1));
        var jobs = FloodOf(host).GroupDeadLetters(Topic, Name);
        await Eventually.HoldsAsync(async () => (await jobs.ListAsync()).Count == 100, "the oldest are evicted");
        Assert.Equal(
            Calls.Skip(3).Select(call => call.Message.Id).ToHashSet(),
            (await jobs.ListAsync()).Select(letter => letter.Message.Id).ToHashSet());
        await Eventually.Holds(() => Log.With("keeps only its newest 100").Count == 3, "each eviction is logged");
        Assert.Equal([3], Measure("flood.group.dead_letters_evicted"));
    }

    [Fact]
    public async Task Dead_letters_degrade_the_health_only_until_a_later_run_succeeds()
    {
        var host = await StartIsolatedAsync("*/5 * * * * *");
        foreach (var fails in (bool[])[true, false, true])
        {
            Work = _ => fails ? throw new DeadLetterException("401") : Task.CompletedTask;
            await AdvanceAsync(host, TimeSpan.FromSeconds(5));

            var expected = fails ? HealthStatus.Degraded : HealthStatus.Healthy;
            Assert.Equal(expected, (await TestHostHelpers.Health(host)).Live);
            Assert.NotEmpty(await FloodOf(host).GroupDeadLetters(Topic, Name).ListAsync());
        }
    }

    [Theory, InlineData(30, false), InlineData(90, true)]
    public async Task Job_that_returns_after_its_occurrence_runs_and_warns_if_it_is_late(int seconds, bool warns)
    {
        var sunday = Noon.AddHours(38);
        await StopAsync(await StartIsolatedAsync("0 2 * * SUN"));
        Clock.SetUtcNow(sunday.AddSeconds(seconds));

        await StartIsolatedAsync("0 2 * * SUN");

        Assert.Equal(sunday, Assert.Single(Calls).Value.DueAt);
        Assert.Equal(warns, Log.Contains("runs now for its occurrence at 2027-01-03 02:00:00Z"));
    }

    [Theory]
    [InlineData("0 0 9 ? * 2-6", "are read as TUE-SAT. In Quartz and AWS they would be MON-FRI", "Sat 2027-01-02 09")]
    [InlineData("0 0 9 ? * 6#3", "are read as SAT#3. In Quartz and AWS they would be FRI#3", "Sat 2027-01-16 09")]
    [InlineData("0 9 ? * 1", "are read as MON.", "Mon 2027-01-04 09")]
    [InlineData("0 12 * * ? *", "is read as second 0, minute 12, hour *", "Fri 2027-01-01 12:12")]
    [InlineData("0 9 ? * 2-6 *", "month 2-6 and day of the week *", "Mon 2027-02-01 00:09")]
    [InlineData("0 0 9 ? * MON#2", null, "Mon 2027-01-11 09"), InlineData("0 0 9 * * ?", null, "Sat 2027-01-02 09")]
    [InlineData("0 0 9 * * 1-5", null, "Mon 2027-01-04 09"), InlineData("0 12 * * ?", null, "Sat 2027-01-02 12")]
    public async Task Start_logs_the_next_runs_and_warns_if_Quartz_or_AWS_would_read_the_expression_differently(
        string cron, string? warning, string firstRun)
    {
        Log = new() { MinLevel = LogLevel.Information };

        await StartIsolatedAsync(cron);

        Assert.Single(Log.With($"has the schedule {cron} (UTC). Its next runs are {firstRun}"));
        var warnings = Log.Entries.Where(entry => entry.Level >= LogLevel.Warning && entry.Text.Contains(Name));
        if (warning is null) Assert.Empty(warnings);
        else Assert.Contains(warning, Assert.Single(warnings).Text);
    }

    [Theory, InlineData("0 0 12 ? * 2-6 *", "seventh field"), InlineData("0 18 ? * MON-FRI *", "as in AWS, remove it")]
    public void Error_for_an_expression_with_a_year_says_how_to_convert_it(string cron, string advice) =>
        Assert.Contains(
            advice,
            Assert.Throws<ArgumentException>(() => new ServiceCollection().AddFloodRecurringJob<Report>(Name, cron))
                .Message);

    [Fact]
    public async Task Job_that_waits_for_a_correctedClock_has_a_problem_until_it_runs_again()
    {
        var host = await StartIsolatedAsync("* * * * *");
        await AdvanceAsync(host, TimeSpan.FromMinutes(50));
        Assert.Empty(await ListAsync(host, "problems=true"));

        Clock.AdjustTime(Noon.AddMinutes(1));

        await Log.ExpectAsync("omits its occurrences until 2027-01-01 12:51:00Z");
        Assert.Contains("Check the clocks", Assert.Single(await ListAsync(host)).Text("problem"));
        Assert.Equal(HealthStatus.Degraded, (await TestHostHelpers.Health(host)).Live);
        await AdvanceAsync(host, TimeSpan.FromMinutes(50));
        Assert.Equal([Noon.AddMinutes(50), Noon.AddMinutes(51)], Calls.Select(call => call.Value.DueAt));
        Assert.Empty(await ListAsync(host, "problems=true"));
        await Eventually.Holds(() => Measure("flood.group.problems") is [0], "the problem ends");
    }

    [Fact]
    public async Task Run_that_ignores_its_timeout_is_reported_as_such_and_its_end_does_not_hide_a_later_success()
    {
        var (release, problem) = (new TaskCompletionSource(), (string?)null);
        var host = await StartIsolatedAsync("0 2 * * *", new() { HandlerTimeout = TimeSpan.FromSeconds(1) });
        Work = async call =>
        {
            if (call.Attempt == 1) await release.Task;
            else problem ??= Assert.Single(await ListAsync(host)).Text("problem");
        };

        await AdvanceAsync(host, TimeSpan.FromDays(1));
        release.SetException(new IOException("Too late."));

        Assert.Contains("did not finish within 00:00:01. It has ignored its cancellation token.", problem);
        await Eventually.Holds(() => Measure("flood.group.calls").Sum() == Calls.Count, "the first call has ended");
        Assert.Equal("succeeded", await ResultAsync(host));
    }

    [Fact]
    public async Task Call_that_ignores_its_timeout_is_retried_past_the_next_occurrence_and_its_late_success_counts()
    {
        var (first, others) = (new TaskCompletionSource(), new TaskCompletionSource());
        Work = _ => Calls.Count == 1 ? first.Task : others.Task;
        var host = await StartIsolatedAsync("* * * * *", new() { HandlerTimeout = TimeSpan.FromSeconds(1) });
        Clock.Advance(TimeSpan.FromMinutes(1));
        await Eventually.Holds(() => Calls.Count == 1, "the run begins");
        Clock.Advance(TimeSpan.FromMinutes(1));
        await Eventually.Holds(() => Calls.Count >= 2, "the first call is abandoned");
        Assert.Equal(2, Calls.ElementAt(1).Attempt);

        first.SetResult();

        await Eventually.HoldsAsync(
            async () => (await new RecurringJobStore(FloodOf(host), Name).ReadAsync()).LastRun?.Succeeded
                == Noon.AddMinutes(1),
            "the success counts");
        others.SetResult();
    }

    [Fact]
    public async Task Trigger_is_accepted_after_the_retry_of_an_older_dead_letter()
    {
        Work = _ => Calls.Count == 1 ? throw new DeadLetterException("401") : Task.CompletedTask;
        var host = await StartIsolatedAsync("0 2 * * *");
        await AdvanceAsync(host, TimeSpan.FromDays(1));
        await TriggerAsync(host);
        await host.Services.WhenFloodIdleAsync();
        await FloodOf(host).GroupDeadLetters(Topic, Name).RetryAsync();
        await Eventually.Holds(() => Calls.Count == 3, "the dead letter is retried");
        await host.Services.WhenFloodIdleAsync();

        Assert.True(await TryTriggerAsync(host));

        await host.Services.WhenFloodIdleAsync();
        Assert.Equal(4, Calls.Count);
    }

    [Fact]
    public async Task Run_that_is_dead_lettered_without_a_call_is_reported_as_failed()
    {
        var host = await StartIsolatedAsync(Rarely);

        await FloodOf(host).Topic<int[]>(Topic).PublishAsync([1]);
        await host.Services.WhenFloodIdleAsync(skipBackoff: true);

        Assert.Equal(("failed", 0), (await ResultAsync(host), Calls.Count));
        Assert.Equal(HealthStatus.Degraded, (await TestHostHelpers.Health(host)).Live);
    }

    [Theory]
    [InlineData("Mail", "0 1 29 2 *", true), InlineData("Shop", "0 1 29 2 *", false), InlineData("Mail", Rarely, false)]
    public async Task Problem_lasts_while_two_applications_register_different_schedules(
        string application, string cron, bool isProblem)
    {
        Application = "Shop";
        var shop = await StartNodeAsync("shop", peer: null, Rarely);
        Application = application;
        var other = await StartNodeAsync("other", TestHostHelpers.AddressOf(shop), cron);
        await Eventually.HoldsAsync(
            async () => await ListAsync(shop) is [var job] && job.Number("instances") == 2, "both have the job");

        var problem = Assert.Single(await ListAsync(shop)).Text("problem");

        Assert.Equal(isProblem, problem is not null);
        if (!isProblem) return;
        Assert.Contains($"'Mail' registers the recurring job with {cron} (UTC), and 'Shop' with {Rarely}", problem);
        await Eventually.Holds(() => Measure("flood.group.problems") is [1, 1], "both members have the problem");
        await StopAsync(other);
        await Eventually.Holds(() => Measure("flood.group.problems") is [0], "the problem ends");
    }

    [Fact]
    public async Task Only_one_trigger_succeeds_until_its_run_has_ended_whichever_nodes_are_asked()
    {
        var worker = await StartNodeAsync("worker", peer: null, Rarely);
        IHost[] nodes =
        [
            worker, await StartNodeAsync("second", TestHostHelpers.AddressOf(worker), Rarely),
            await StartNodeAsync("web", TestHostHelpers.AddressOf(worker), cron: null),
        ];
        foreach (var node in nodes)
            await Eventually.HoldsAsync(
                async () => await ListAsync(node) is [var job] && job.Number("instances") == 2, "the job is listed");
        for (var round = 1; round <= 3; round++)
        {
            var release = new TaskCompletionSource();
            Work = _ => release.Task;

            var atOnce = await Task.WhenAll(nodes.Concat(nodes).Select(node => Task.Run(() => TryTriggerAsync(node))));
            Assert.Equal(1, atOnce.Count(isAccepted => isAccepted));
            await Eventually.Holds(() => Calls.Count == round, "the run begins");
            var isLaterAccepted = await TryTriggerAsync(nodes[2]);
            release.SetResult();

            Assert.False(isLaterAccepted);
            // Until this run's first record arrives, the node still lists the previous round's success.
            await Eventually.HoldsAsync(
                async () => (await RecurringJobStatus.FindAsync(FloodOf(worker), Name, default)).LastRun is { } run
                    && run.Id == Calls.Last().Message.Id && run.Result == JobRunDto.Success,
                "the run succeeds");
        }
    }

    [Fact]
    public async Task Every_member_allows_a_trigger_as_soon_as_it_sees_a_success_however_short_the_runs_are()
    {
        var first = await StartNodeAsync("first", peer: null, Rarely);
        IHost[] nodes = [first, await StartNodeAsync("second", TestHostHelpers.AddressOf(first), Rarely)];
        foreach (var node in nodes)
            await Eventually.HoldsAsync(
                async () => await ListAsync(node) is [var job] && job.Number("instances") == 2, "the job is listed");
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));

        // Either member can be the arbiter, so both are asked. Several of these runs fit into one completion record.
        for (var round = 0; round < 50; round++)
        {
            foreach (var node in nodes)
                Assert.True((await TriggerArbiter.AnswerAsync(FloodOf(node), new(Name))).IsReserved, $"round {round}");
            var run = await new JobOccurrence(Name, DateTimeOffset.UtcNow).PublishAsync(FloodOf(first), default);
            foreach (var node in nodes)
                while (!await HasSucceededAsync(node, run.Id)) await Task.Delay(1, timeout.Token);
        }

        async Task<bool> HasSucceededAsync(IHost node, MessageId id) =>
            await new RecurringJobStore(FloodOf(node), Name).ReadAsync() is (_, { Result: JobRunDto.Success } last, _)
            && last.Id == id;
    }

    [Fact]
    public async Task Triggers_that_race_with_the_end_of_a_run_start_only_one_further_run()
    {
        var (accepted, ended) = (0, 0);
        Work = _ => Task.FromResult(Interlocked.Increment(ref ended));
        var host = await StartNodeAsync("worker", peer: null, Rarely);
        await Eventually.HoldsAsync(
            async () => await ListAsync(host) is [var job] && job.Number("instances") == 1, "the job is listed");
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(2));

        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Task.Run(async () =>
        {
            while (Volatile.Read(ref accepted) < 100)
            {
                var answer = await TriggerArbiter.AnswerAsync(FloodOf(host), new(Name), timeout.Token);
                timeout.Token.ThrowIfCancellationRequested();
                if (answer.IsReserved != true) continue;
                var earlierRuns = Interlocked.Increment(ref accepted) - 1;
                var endedRuns = Volatile.Read(ref ended);
                await new JobOccurrence(Name, DateTimeOffset.UtcNow).PublishAsync(FloodOf(host), default);
                Assert.Equal(earlierRuns, endedRuns);
            }
        })));
    }

    private async Task<bool> TryTriggerAsync(IHost host)
    {
        var error = await Record.ExceptionAsync(() => TriggerAsync(host));
        if (error is not null) Assert.Contains("in progress", error.Message);
        return error is null;
    }

    private async Task<IHost> StartIsolatedAsync(string cron, RecurringJobOptions? options = null)
    {
        var host = await StartWithClockAsync(cron, options);
        await host.Services.WhenFloodIdleAsync();
        return host;
    }
}
