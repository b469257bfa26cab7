using System.CommandLine;
using static SharedWork.CommandLineOptions;

namespace SharedWork.Jobs;

/// <summary>
/// The options of the commands <c>jobs</c> and <c>idle-jobs</c>. Their maximums keep the number of timed jobs
/// below <see cref="SharedMemoryDeliveryTracker.MaxSamples"/>.
/// </summary>
internal static class JobOptions
{
    public const string Short = "short";
    public const string Long = "long";

    public static Option<string[]> Cases { get; } = new Option<string[]>("--cases")
    {
        Description = "The kinds of job to measure.", AllowMultipleArgumentsPerToken = true,
        DefaultValueFactory = _ => [Short, Long],
    }.AcceptOnlyFromAmong(Short, Long);

    public static Option<int> WarmUp { get; } =
        Positive("--warm-up", "Seconds of warm-up at 50 short jobs a second.", 75, 1_000);

    public static Option<int> IdleWarmUp { get; } =
        Positive("--warm-up", "Seconds of idling before the measurement.", 60);

    public static Option<int> Seconds { get; } =
        Positive("--seconds", "Seconds of each phase at full speed or without load.", 10);

    public static Option<int> Samples { get; } = Positive("--samples", "Number of timed short jobs.", 600, 10_000);

    public static Option<int> LongJobs { get; } = Positive("--long-jobs", "Number of timed long jobs.", 180, 10_000);

    public static Option<int> Rounds { get; } = Positive("--rounds", "Rounds of six jobs of 5 s.", 6, 1_000);
}
