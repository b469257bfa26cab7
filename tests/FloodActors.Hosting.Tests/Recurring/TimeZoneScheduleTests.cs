using Cronos;
using FloodActors.Hosting.Recurring;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the times of a job in every zone, around each change of its offset for ten years.</summary>
public sealed class TimeZoneScheduleTests
{
    private static readonly DateTimeOffset Start = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Step = TimeSpan.FromMinutes(15);

    /// <summary>Each zone with the midnights, in UTC, of the days on which its offset changes.</summary>
    private static readonly List<(TimeZoneInfo Zone, List<DateTimeOffset> Days)> Changes =
    [
        .. from zone in TimeZoneInfo.GetSystemTimeZones()
           select (zone, Enumerable.Range(0, 3_653).Select(day => Start.AddDays(day))
               .Where(day => zone.GetUtcOffset(day) != zone.GetUtcOffset(day.AddDays(1))).ToList()),
    ];

    public static TheoryData<string, bool> Expressions => new()
    {
        { "0 * * * *", true }, { "@hourly", true }, { "15,45 0-3 * * *", true }, { "30 ? * * *", true },
        { "0 0/12 * * *", true }, { "@daily", false }, { "0 1 * * *", false }, { "30 1 * * *", false },
        { "0 2 * * *", false }, { "0 15,45 2 * * *", false }, { "0 3 * * *", false }, { "30 23 * * *", false },
    };

    /// <summary>The expected times come from a clock that is read every quarter of an hour.</summary>
    [Theory, MemberData(nameof(Expressions))]
    public void Job_runs_when_the_clock_first_shows_or_skips_its_time_and_an_interval_also_when_it_repeats(
        string cron, bool isInterval)
    {
        var expression = Parse(cron);
        Assert.Contains(Changes, one => one is { Zone.Id: "Europe/Dublin" or "GMT Standard Time", Days.Count: 20 });
        foreach (var (zone, days) in Changes)
        {
            var schedule = JobSchedule.Parse("job", cron, new() { TimeZone = zone.Id });
            foreach (var day in days)
            {
                var (from, to) = (day.AddHours(-3), day.AddHours(27));
                var (next, latestShown) = (schedule.NextAfter(from), Shown(from));
                for (var time = from + Step; time <= to; time += Step)
                {
                    var (before, shown) = (isInterval ? Shown(time) - Step : latestShown, Shown(time));
                    var isDue = expression.GetNextOccurrence(before < latestShown ? before : latestShown) <= shown;
                    if (isDue != (next == time) || next < time)
                        Assert.Fail($"In {zone.Id}, the next run before {time:u} is {next:u}, and due is {isDue}.");
                    if (isDue) next = schedule.NextAfter(time);
                    if (shown > latestShown) latestShown = shown;
                }
            }

            DateTime Shown(DateTimeOffset time) => time.UtcDateTime + zone.GetUtcOffset(time);
        }
    }

    /// <summary>Earlier releases let Cronos convert the times, and an occurrence's time is its message id.</summary>
    [Theory]
    [InlineData("Europe/Berlin"), InlineData("America/New_York"), InlineData("America/Santiago")]
    [InlineData("America/Havana"), InlineData("Australia/Lord_Howe"), InlineData("Asia/Kolkata")]
    public void Times_are_those_of_Cronos_in_a_zone_without_negative_daylight_saving(string name)
    {
        var (zone, random) = (TimeZoneInfo.FindSystemTimeZoneById(name), new Random(1));
        var days = Changes.Where(one => one.Zone.Id == zone.Id).SelectMany(one => one.Days).Append(Start).ToList();
        string[] others = ["* * * * * *", "@every_minute", "*/30 2 31 10 *", "0 0 29 2 *", "30 2 * * SUN"];
        foreach (var cron in Expressions.Select(row => (string)row[0]).Concat(others))
        {
            var (schedule, expression) = (JobSchedule.Parse("job", cron, new() { TimeZone = name }), Parse(cron));
            for (var i = 0; i < 2_000; i++)
            {
                var time = days[random.Next(days.Count)].AddHours((random.NextDouble() * 30) - 3);
                if (expression.GetNextOccurrence(time, zone) != schedule.NextAfter(time))
                    Assert.Fail($"After {time:O}, '{cron}' is due at {schedule.NextAfter(time):u}.");
            }
        }
    }

    private static CronExpression Parse(string cron) =>
        CronExpression.Parse(cron, cron.Split(' ').Length > 5 ? CronFormat.IncludeSeconds : CronFormat.Standard);
}
