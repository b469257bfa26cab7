using System.CommandLine;

namespace Outbox;

internal static class CommandLineOptions
{
    public static Option<int> Runs { get; } = Number("--runs", "Runs for each case.", 1);

    public static Option<int> WarmUp { get; } = Number("--warm-up", "Seconds of writing before latency samples.", 30);

    public static Option<int> Samples { get; } = Number(
        "--samples", "Latency samples in each run, or 0 for none.", 1_000, 0, SharedMemoryDeliveryTracker.MaxSamples);

    public static Option<int> Rate { get; } = Number("--rate", "Commits per second of all replicas together.", 50);

    public static Option<int> CapSeconds { get; } = Number("--cap-seconds", "Seconds for which CAP drains.", 30);

    public static Option<int> Timeout { get; } = Number("--timeout", "Seconds after which a case fails.", 400);

    public static Option<int[]> Backlogs { get; } = new("--backlogs")
    {
        Description = "The rows in each backlog, or 0 for no backlog.", AllowMultipleArgumentsPerToken = true,
        DefaultValueFactory = _ => [50_000, 500_000],
    };

    public static Option<string[]> Systems { get; } = new Option<string[]>("--systems")
    {
        Description = "The systems to compare.", AllowMultipleArgumentsPerToken = true,
        DefaultValueFactory = _ => ["flood", "cap", "cap-loop"],
    }.AcceptOnlyFromAmong([.. IOutboxSystem.All.Keys]);

    public static Option<bool> Jobs { get; } = new("--jobs")
    {
        Description = "Also measure throughput, idle statements and failover in the latency case. Skips the backlogs.",
    };

    public static Option[] All => [Systems, Jobs, Runs, WarmUp, Samples, Rate, Backlogs, CapSeconds, Timeout];

    private static Option<int> Number(string name, string description, int initial, int min = 1, int max = 10_000)
    {
        var option = new Option<int>(name) { Description = description, DefaultValueFactory = _ => initial };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && int.TryParse(token.Value, out var n) && (n < min || n > max))
                result.AddError($"{name} must be between {min} and {max}.");
        });
        return option;
    }
}
