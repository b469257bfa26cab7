using System.Diagnostics;

namespace Outbox;

/// <summary>The measurements that <c>--jobs</c> adds. Each returns when all of its jobs have been handled.</summary>
internal sealed class JobMeasurements(Deployment deployment)
{
    private const int SaturatedSeconds = 10;

    /// <summary>A multiple of the outbox's periods: 2 s for the poll and the lease, and 9 s for the backlog.</summary>
    private const int IdleSeconds = 18;

    /// <summary>Lets the outbox delete the rows of finished jobs, which it does once a second.</summary>
    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(3);

    /// <summary>Starts the hosts. Returns the seconds until a job is handled, and until a flood is idle.</summary>
    public async Task<(double FirstJob, double Idle)> StartAsync(bool isFlood)
    {
        var clock = Stopwatch.StartNew();
        await deployment.StartAsync();
        await RunJobAsync(replica: 0);
        var firstJob = clock.Elapsed.TotalSeconds;
        if (!isFlood) return (firstJob, double.NaN);
        await deployment.AskAllAsync("await-idle");
        return (firstJob, clock.Elapsed.TotalSeconds);
    }

    /// <summary>Returns the jobs a second, from the first enqueue until the last job has been handled.</summary>
    public async Task<double> MeasureThroughputAsync()
    {
        var (clock, before) = (Stopwatch.StartNew(), deployment.Tracker.Handled);
        var jobs = (await deployment.AskAllAsync($"saturate {SaturatedSeconds}")).Sum();
        await deployment.WhenHandledAsync(before + jobs);
        return jobs / clock.Elapsed.TotalSeconds;
    }

    /// <summary>Returns the statements a second of all replicas together.</summary>
    public async Task<double> MeasureIdleStatementsAsync()
    {
        await Task.Delay(SettlingTime);
        return (await deployment.AskAllAsync($"count-statements {IdleSeconds}")).Sum() / (double)IdleSeconds;
    }

    /// <summary>Stops the relaying replica gracefully, and returns the seconds until a new job is handled.</summary>
    public async Task<double> MeasureFailoverAsync()
    {
        await Task.Delay(SettlingTime);
        var relay = Array.IndexOf(await deployment.AskAllAsync("count-relays"), 1);
        if (relay < 0) throw new IOException("No replica runs the relay.");
        var clock = Stopwatch.StartNew();
        // The job is committed after the stop, because the stopping replica could otherwise still relay it.
        await deployment.AskAsync(relay, "stop");
        await RunJobAsync((relay + 1) % Replica.Count);
        return clock.Elapsed.TotalSeconds;
    }

    private async Task RunJobAsync(int replica)
    {
        var before = deployment.Tracker.Handled;
        await deployment.AskAsync(replica, "enqueue");
        await deployment.WhenHandledAsync(before + 1);
    }
}
