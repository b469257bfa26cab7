using System.Diagnostics;

namespace FloodActors.Store.Tests;

/// <summary>
/// Marks a test that mounts a file system in a private mount namespace. Where that is not permitted, the test is
/// skipped with a reason. With <c>CI=true</c>, the test runs and fails instead.
/// </summary>
internal sealed class MountTheoryAttribute : TheoryAttribute
{
    public MountTheoryAttribute()
    {
        if (!ExternalProgramLocator.IsRequired && !CanMount())
            Skip = "This test mounts a file system, which needs Linux, root with CAP_SYS_ADMIN, and 'unshare'.";
    }

    private static bool CanMount()
    {
        if (!OperatingSystem.IsLinux() || ExternalProgramLocator.Find("unshare") is not { } unshare) return false;
        var start = new ProcessStartInfo(unshare, ["-m", "true"]) { RedirectStandardError = true };
        using var probe = Process.Start(start)!;
        probe.WaitForExit();
        return probe.ExitCode == 0;
    }
}
