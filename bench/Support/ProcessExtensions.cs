using System.Diagnostics;

namespace FloodActors.Benchmarks.Support;

public static class ProcessExtensions
{
    /// <summary>Returns the largest working set that a running process has had.</summary>
    public static double PeakMiB(this Process process)
    {
        process.Refresh();
        return process.PeakWorkingSet64 / (1024.0 * 1024);
    }

    public static async ValueTask KillAndDisposeAsync(this Process process, bool entireProcessTree = false)
    {
        process.Kill(entireProcessTree);
        await process.WaitForExitAsync();
        process.Dispose();
    }
}
