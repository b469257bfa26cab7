namespace FloodActors.Host.Tests;

/// <summary>
/// Generous timeouts that keep tests with real processes reliable on a slow or briefly paused machine.
/// </summary>
internal static class TestTimeouts
{
    /// <summary>The timeout for waits, which only a failing test reaches.</summary>
    public const int Seconds = 120;

    /// <summary>
    /// Long timeouts, so that a stalled test machine neither makes a peer look dead nor cuts a graceful shutdown short.
    /// </summary>
    public const string Hocon = "flood { peer-timeout = 2 m, leave-timeout = 2 m }";

    /// <summary>Selects an empty configuration, for tests of the program's default timeouts.</summary>
    public static readonly string[] Defaults = ["--config", "/dev/null"];

    private static readonly Lazy<string> s_file = new(() =>
    {
        var path = Path.Combine(AppContext.BaseDirectory, "patient.conf");
        File.WriteAllText(path, Hocon);
        return path;
    });

    /// <summary>
    /// Adds a file with <see cref="Hocon"/> to the arguments unless they already include <c>--config</c>.
    /// </summary>
    public static string[] Add(string[] arguments) =>
        arguments.Contains("--config") ? arguments : ["--config", s_file.Value, .. arguments];

    /// <summary>Creates the cancellation source for a single wait.</summary>
    public static CancellationTokenSource Limit() => new(TimeSpan.FromSeconds(Seconds));
}

/// <summary>
/// A stopwatch based on <see cref="SteadyClock"/>, which excludes pauses of the machine. Time limits then hold on a
/// machine that stalls, and are as strict as wall-clock limits on a machine that does not.
/// </summary>
internal sealed class PauseExcludingStopwatch
{
    private readonly TimeSpan _begin = SteadyClock.Elapsed;

    public TimeSpan Elapsed => SteadyClock.Elapsed - _begin;
}
