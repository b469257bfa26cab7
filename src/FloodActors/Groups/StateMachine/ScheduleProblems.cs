using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Detects two reasons why a recurring job may not run as scheduled although no run has failed: a wrong clock, and
/// applications that register different schedules. The resulting texts appear among the health problems of the job's
/// consumer group, and in the list of recurring jobs.
/// </summary>
internal static class ScheduleProblems
{
    public static string? FindWrongClock(JobScheduleDto? schedule) => schedule is not { WaitsForClock: true } ? null
        : $"The recurring job omits its occurrences until {schedule.Next:u}, because a clock that was ahead has "
            + $"already run it for {schedule.Last:u}. Check the clocks of its instances, and trigger it if it cannot "
            + "wait.";

    /// <summary>
    /// Returns a description of the problem if two applications register different schedules for one job; otherwise
    /// null. Group members that belong to the same application are not compared, because their schedules rightly differ
    /// during a rolling update that changes the schedule.
    /// </summary>
    public static string? FindDisagreement(IEnumerable<(string? Application, string? Schedule)> members)
    {
        var known = members.Where(member => member is (not null, not null)).Distinct()
            .OrderBy(member => $"{member}", StringComparer.Ordinal).ToList();
        return (
            from one in known
            from other in known
            where one.Application != other.Application && one.Schedule != other.Schedule
            select $"The application '{one.Application}' registers the recurring job with {one.Schedule}, and "
                + $"'{other.Application}' with {other.Schedule}. Only one schedule applies, and only one application "
                + "gets each run. If these are different jobs, rename one.").FirstOrDefault();
    }
}
