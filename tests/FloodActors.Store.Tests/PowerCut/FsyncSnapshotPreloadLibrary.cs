using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace FloodActors.Store.Tests.PowerCut;

/// <summary>
/// An <c>LD_PRELOAD</c> library that copies a file to the folder named by <c>SYNCED</c> whenever it is fsynced. That
/// folder shows what would survive a power failure.
/// </summary>
internal static class FsyncSnapshotPreloadLibrary
{
    /// <summary>Compiles the library and returns its path.</summary>
    public static async Task<string> BuildAsync(string folder)
    {
        var library = Path.Combine(folder, "synced.so");
        var source = Repository.Beside("synced.c");
        using var compiler = Process.Start("gcc", ["-shared", "-fPIC", "-o", library, source, "-ldl"]);
        await compiler.WaitForExitAsync();
        Assert.Equal(0, compiler.ExitCode);
        return library;
    }
}
