using System.Diagnostics;

namespace FloodActors.Tests;

public static class Eventually
{
    /// <summary>
    /// The timeout exists only to end a failing test. It is generous because the machine may be heavily loaded.
    /// </summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Polls until a condition is true.</summary>
    public static Task Holds(Func<bool> condition, string description) =>
        HoldsAsync(() => Task.FromResult(condition()), description);

    /// <inheritdoc cref="Holds"/>
    public static async Task HoldsAsync(Func<Task<bool>> condition, string description)
    {
        var since = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!await condition())
        {
            if (since.Elapsed > DefaultTimeout)
                Assert.Fail($"Timed out after {DefaultTimeout} waiting until {description}.");
            await timer.WaitForNextTickAsync();
        }
    }
}
