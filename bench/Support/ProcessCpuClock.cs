using System.ComponentModel;
using System.Runtime.InteropServices;

namespace FloodActors.Benchmarks.Support;

/// <summary>
/// Reads the CPU time of another process on Linux. <c>Process.TotalProcessorTime</c> advances in steps of 10 ms, which
/// is too coarse for a few seconds of light load.
/// </summary>
public static class ProcessCpuClock
{
    /// <summary>Returns the user and kernel time of all threads of a process, in microseconds.</summary>
    public static double ReadMicroseconds(int processId)
    {
        if (GetCpuClockId(processId, out var clock) != 0 || GetTime(clock, out var time) != 0)
            throw new Win32Exception($"The CPU time of the process {processId} cannot be read.");
        return (time.Seconds * 1e6) + (time.Nanoseconds / 1e3);
    }

    [DllImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static extern int GetCpuClockId(int processId, out int clock);

    [DllImport("libc", EntryPoint = "clock_gettime")]
    private static extern int GetTime(int clock, out Timespec time);

    private readonly record struct Timespec(nint Seconds, nint Nanoseconds);
}
