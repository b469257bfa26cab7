using System.Globalization;
using FloodActors.Groups.Records;
using FloodActors.Hosting.Recurring;
using FloodActors.Jobs;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests which occurrences of a recurring job are published, and when the job counts as overdue.</summary>
public sealed class JobScheduleTests
{
    private static readonly JobSchedule Nightly = Parse("0 2 * * *");

    [Fact]
    public void First_deployment_counts_from_the_start_of_the_instance()
    {
        Assert.Equal(At("01-02 02:00"), Nightly.Adopt(null, At("01-01 02:01"), At("01-01 02:02"))!.Schedule.Next);
        // The task has started late, but the instance was there in time.
        Assert.Equal(At("01-01 02:00"), Nightly.Adopt(null, At("01-01 01:59"), At("01-01 02:02"))!.Schedule.Next);
    }

    [Fact]
    public void Restart_keeps_a_due_occurrence() =>
        Assert.Null(Parse(" 0  2 * * * ").Adopt(Start(Nightly, "01-01 00:00"), At("01-05 12:00"), At("01-05 12:00")));

    [Theory, InlineData("0 3 * * *", "UTC", "01-06 03:00"), InlineData("0 2 * * *", "Asia/Tokyo", "01-05 17:00")]
    public void Changed_definition_waits_for_its_next_occurrence_and_reports_what_it_omits(
        string cron, string zone, string next)
    {
        var now = At("01-05 12:00");
        var behind = Parse(cron, zone).Adopt(Start(Nightly, "01-01 00:00"), now, now)!;
        var upToDate = Parse(cron, zone).Adopt(Start(Nightly, "01-05 02:00"), now, now)!;

        Assert.Equal((null, At(next)), (behind.Occurrence, behind.Schedule.Next));
        Assert.Contains("due since 2027-01-01 02:00", behind.Warning);
        Assert.Equal(behind with { Warning = null }, upToDate);
    }

    [Fact]
    public void Missed_occurrences_run_once_with_a_warning()
    {
        var late = Nightly.Advance(Start(Nightly, "01-01 00:00"), null, At("01-03 12:00"));
        var punctual = Nightly.Advance(late.Schedule, null, At("01-04 02:00"));

        Assert.Equal(At("01-03 02:00"), late.Occurrence);
        Assert.Contains("from 2027-01-01 02:00:00Z to 2027-01-03 02:00:00Z", late.Warning);
        Assert.Equal((At("01-04 02:00"), null), (punctual.Occurrence, punctual.Warning));
    }

    [Theory, InlineData("01-01 02:10", true), InlineData("01-01 02:11", false), InlineData("01-03 12:00", false)]
    public void Max_delay_skips_only_an_occurrence_that_is_later(string now, bool runs)
    {
        var schedule = JobSchedule.Parse("job", "0 2 * * *", new() { MaxDelay = TimeSpan.FromMinutes(10) });

        var step = schedule.Advance(Start(schedule, "01-01 00:00"), null, At(now));

        Assert.Equal((runs, !runs), (step.Occurrence is not null, step.Warning is not null));
        Assert.True(step.Schedule.Next > At(now));
    }

    [Fact]
    public void Instance_that_has_run_beside_one_with_the_job_turned_off_counts_from_its_takeover()
    {
        var off = Start(Parse("@manual"), "01-01 00:00");

        Assert.Equal(At("01-06 02:00"), Nightly.Adopt(off, At("01-01 00:00"), At("01-05 12:00"))!.Schedule.Next);
        Assert.Equal(At("01-05 02:00"), Nightly.Adopt(off, At("01-01 00:00"), At("01-05 02:00:30"))!.Schedule.Next);
    }

    [Theory, InlineData("01-05 01:00", true), InlineData("01-05 03:00", false)]
    public void Job_that_learns_late_of_being_turned_on_warns_of_what_it_has_omitted(string turnedOnAt, bool warns)
    {
        var stored = Start(Nightly.With(new(At("01-01 00:00"), new("@manual", "UTC"))), "01-05 02:00");

        var step = Nightly.With(new(At(turnedOnAt))).Adopt(stored, At("01-01 00:00"), At("01-05 12:00"))!;

        Assert.Equal((At("01-06 02:00"), warns), (step.Schedule.Next, step.Warning is not null));
    }

    /// <summary>An earlier release stores its code's schedule, and drops the fields that it does not know.</summary>
    [Theory, InlineData("0 9 * * *", "01-06 09:00"), InlineData(null, "01-04 02:00")]
    public void Override_that_an_earlier_release_has_ignored_counts_from_the_upgrade(string? cron, string next)
    {
        var schedule = Nightly.With(new(At("01-01 00:00"), cron is null ? null : new(cron, "UTC")));

        var step = schedule.Adopt(Start(Nightly, "01-03 02:00"), At("01-05 12:00"), At("01-05 12:00"))!;

        Assert.Equal(At(next), step.Schedule.Next);
    }

    [Theory, InlineData(-48), InlineData(48)]
    public void Override_from_a_wrong_clock_is_applied_once_and_causes_no_run_for_the_past(int hours)
    {
        var (now, stored) = (At("01-05 12:00"), Start(Nightly, "01-05 02:00"));
        var schedule = Nightly.With(new(now.AddHours(hours), new("0 1 * * *", "UTC")));

        stored = schedule.Adopt(stored, At("01-01 00:00"), now)!.Schedule;

        Assert.Equal(At("01-06 01:00"), stored.Next);
        Assert.Null(schedule.Adopt(stored, At("01-01 00:00"), now.AddSeconds(1)));
    }

    [Theory, InlineData("01-01 12:49:30", false), InlineData("01-01 12:48", true)]
    public void Schedule_waits_for_the_clock_only_if_that_is_behind_by_over_a_minute(string now, bool waits)
    {
        var schedule = Parse("*/5 * * * * *");

        var step = schedule.Adopt(Start(schedule, "01-01 12:50"), default, At(now));

        Assert.Equal(waits, step?.Schedule.WaitsForClock == true);
    }

    [Fact]
    public void Occurrence_that_has_run_is_not_published_again()
    {
        var step = Nightly.Advance(Start(Nightly, "01-01 00:00"), Run("01-01 02:00"), At("01-01 02:01"));

        Assert.Equal((null, At("01-02 02:00")), (step.Occurrence, step.Schedule.Next));
    }

    [Theory, InlineData("01-01 01:30", false), InlineData("01-01 00:30", true)]
    public void Schedule_that_a_wrong_clock_has_moved_far_ahead_continues_from_now(string now, bool isReset)
    {
        var step = Nightly.Adopt(Start(Nightly, "01-01 02:00"), At(now), At(now));

        Assert.Equal(isReset ? At("01-01 02:00") : null, step?.Schedule.Next);
        Assert.Equal(isReset, step?.Warning is not null);
    }

    // In Berlin, 28 March 2027 skips from 02:00 to 03:00, and 31 October repeats that hour. The times are UTC.
    [Theory]
    [InlineData("30 2 * * *", "03-27 12:00", "03-28 01:00", "03-29 00:30")]
    [InlineData("30 2 * * *", "10-30 12:00", "10-31 00:30", "11-01 01:30")]
    [InlineData("30 * * * *", "10-31 00:00", "10-31 00:30", "10-31 01:30", "10-31 02:30")]
    [InlineData("30 * * * *", "03-28 00:00", "03-28 00:30", "03-28 01:00", "03-28 01:30")]
    public void Skipped_time_runs_at_the_change_and_a_repeated_one_only_in_an_interval(
        string cron, string start, params string[] expected)
    {
        var (schedule, published) = (Parse(cron, "Europe/Berlin"), new List<DateTimeOffset>());
        var stored = Start(schedule, start);
        for (var now = At(start); now <= At(expected[^1]); now = now.AddMinutes(1))
        {
            if (stored.Next > now) continue;
            (stored, var occurrence, _) = schedule.Advance(stored, null, now);
            published.Add(occurrence!.Value);
        }

        Assert.Equal(expected.Select(At), published);
    }

    /// <summary>A late instance must choose an occurrence that a punctual one would have published.</summary>
    [Theory]
    [InlineData("30 2 * * *"), InlineData("*/20 * * * *"), InlineData("15 1-3 * * *"), InlineData("0,30 2 * * *")]
    public void Late_instance_publishes_the_latest_occurrence_also_around_a_change_of_the_offset(string cron)
    {
        var schedule = Parse(cron, "Europe/Berlin");
        foreach (var day in (string[])["03-27 00:00", "10-30 00:00"])
        {
            var stored = Start(schedule, day);
            for (var (now, latest) = (stored.Next, stored.Next); now < At(day).AddDays(3); now = now.AddSeconds(299.5))
            {
                while (schedule.NextAfter(latest) <= now) latest = schedule.NextAfter(latest);
                var occurrence = schedule.Advance(stored, null, now).Occurrence!.Value;
                Assert.True(latest.EqualsExact(occurrence), $"At {now:O}, {occurrence:O} is not {latest:O}.");
            }
        }
    }

    /// <summary>
    /// Instances with different clocks take turns at the task, and die between its two writes. With two versions, the
    /// task also moves back and forth between them.
    /// </summary>
    [Theory, InlineData("*/10 * * * *"), InlineData("*/15 * * * *")]
    public void Crashes_and_differing_clocks_cause_no_foreign_run_and_no_silent_gap(string otherCron)
    {
        JobSchedule[] versions = [Parse("*/10 * * * *"), Parse(otherCron)];
        var (start, end) = (At("01-01 00:01"), At("01-01 06:01"));
        for (var seed = 0; seed < 50; seed++)
        {
            var (random, stored) = (new Random(seed), (JobScheduleDto?)null);
            var (published, storedLasts) = (new SortedSet<DateTimeOffset>(), new List<DateTimeOffset>());
            for (var time = start; time < end; time = time.AddSeconds(random.Next(20)))
            {
                var (schedule, now) = (versions[random.Next(2)], time.AddSeconds(random.Next(-30, 30)));
                if (schedule.Adopt(stored, start, now) is { } adoption) stored = adoption.Schedule;
                storedLasts.Add(stored!.Last);
                if (stored.Next > now) continue;
                var step = schedule.Advance(stored, null, now);
                published.Add(step.Occurrence!.Value);
                if (random.Next(3) > 0) stored = step.Schedule;
            }

            Assert.Equal(storedLasts.Order(), storedLasts);
            Assert.Equal(
                versions.SelectMany(OccurrencesOf).Distinct().Order().Where(time => time < end),
                published.Where(time => time < end));
        }

        IEnumerable<DateTimeOffset> OccurrencesOf(JobSchedule schedule)
        {
            for (var time = schedule.NextAfter(start); time <= end; time = schedule.NextAfter(time)) yield return time;
        }
    }

    [Fact]
    public void Job_is_overdue_from_its_first_occurrence_without_a_success()
    {
        var waiting = Start(Nightly, "01-01 00:00");
        var first = Nightly.Advance(waiting, null, At("01-01 02:00")).Schedule;
        var failed = Run("01-01 02:00") with { Result = JobRunDto.Failure, Error = "down", Succeeded = null };
        var second = Nightly.Advance(first, failed, At("01-02 02:00")).Schedule;
        var running = failed with { Result = JobRunDto.Running, Error = null };

        Assert.Equal((0, null), HoursAndResult(waiting, null, "01-01 01:00"));
        Assert.Equal((1, null), HoursAndResult(waiting, null, "01-01 03:00"));
        Assert.Equal((0, "running"), HoursAndResult(first, running, "01-01 03:00", lag: 1));
        Assert.Equal((1, "interrupted"), HoursAndResult(first, running, "01-01 03:00"));
        Assert.Equal((1, "running"), HoursAndResult(first, running with { Error = "down" }, "01-01 03:00", lag: 1));
        Assert.Equal((1, "retrying"), HoursAndResult(first, failed, "01-01 03:00", lag: 1));
        Assert.Equal((25, "failed"), HoursAndResult(second, failed, "01-02 03:00"));
        Assert.Equal((0, "succeeded"), HoursAndResult(second, Run("01-02 02:00"), "01-02 03:00"));
        // A retried dead letter does not make up for a later occurrence.
        Assert.Equal((25, "succeeded"), HoursAndResult(second, Run("01-01 02:00"), "01-02 03:00"));

        static (double, string?) HoursAndResult(JobScheduleDto schedule, JobRunDto? run, string now, int lag = 0)
        {
            var group = new GroupStatus("job", "topic") { Members = [new("node")], Lag = lag };
            var status = new RecurringJobStatus(group, schedule, run, At(now));
            Assert.Equal(status.Overdue > TimeSpan.Zero, status.Problem is not null);
            var removed = status with { Group = group with { Members = [] } };
            Assert.Equal((TimeSpan.Zero, null), (removed.Overdue, removed.Problem));
            return (status.Overdue.TotalHours, status.Result);
        }
    }

    private static JobSchedule Parse(string cron, string zone = "UTC") =>
        JobSchedule.Parse("job", cron, new() { TimeZone = zone });

    private static DateTimeOffset At(string time) =>
        DateTimeOffset.Parse($"2027-{time}Z", CultureInfo.InvariantCulture);

    private static JobScheduleDto Start(JobSchedule schedule, string time) =>
        schedule.Adopt(null, At(time), At(time))!.Schedule;

    private static JobRunDto Run(string time) =>
        new(At(time), "node", At(time), JobRunDto.Success) { Succeeded = At(time) };
}
