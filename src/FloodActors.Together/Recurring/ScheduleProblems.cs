using FloodActors.Together.Groups;

namespace FloodActors.Together.Recurring;

/// <summary>
/// Finds the reasons why a recurring job does not follow its schedule, although no run has failed. The job's members
/// report them as problems of their group, and the list of jobs shows them too.
/// </summary>
internal static class ScheduleProblems
{
    public static string? FindWrongClock(JobScheduleDto? schedule) => schedule is not { WaitsForClock: true } ? null
        : $"The recurring job omits its occurrences until {schedule.Next:u}, because a clock that was ahead has "
            + $"already run it for {schedule.Last:u}. Check the clocks of its instances, and trigger it if it cannot "
            + "wait.";

    /// <summary>
    /// Finds two applications that register different schedules for one job. Members of the same application are not
    /// compared, because they differ during every rolling update. Members of earlier releases advertise no schedule,
    /// and are ignored.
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
