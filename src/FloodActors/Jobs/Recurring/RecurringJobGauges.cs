using System.Diagnostics.Metrics;
using FloodActors.Groups;

namespace FloodActors.Jobs;

/// <summary>The metrics of the recurring jobs that have a member in this process.</summary>
internal static class RecurringJobGauges
{
    static RecurringJobGauges()
    {
        Create(
            "overdue", "s",
            "The time since the first occurrence of a recurring job that no successful run has followed.",
            job => (long)job.Overdue.TotalSeconds);
        Create(
            "failing", "{job}",
            "1 from a failed attempt of a recurring job until a run succeeds or is cancelled; otherwise 0.",
            job => job.IsFailing ? 1 : 0);
    }

    /// <summary>Runs the static constructor, which creates the gauges once.</summary>
    public static void Register()
    {
    }

    private static void Create(string name, string unit, string description, Func<RecurringJobStatus, long> read) =>
        GroupTelemetry.Meter.CreateObservableGauge(
            $"flood.recurring.{name}",
            () => from member in GroupTelemetry.AllMembers
                let job = RecurringJobStatus.Of(member)
                where job is not null
                select new Measurement<long>(read(job), member.Telemetry.Tags),
            unit, description);
}
