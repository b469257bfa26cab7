using System.Diagnostics;
using System.IO.MemoryMappedFiles;

namespace FloodActors.EntityFrameworkCore.Tests.Ledger;

/// <summary>The wall clock of a child process, which the test can set while that process runs.</summary>
internal sealed class SkewedClock(string library, string offsetFile) : IDisposable
{
    private readonly MemoryMappedViewAccessor _offset = Map(offsetFile);

    /// <summary>Compiles the library that changes the clock, and returns its path.</summary>
    public static async Task<string> BuildLibraryAsync(string folder)
    {
        var (library, source) = (Path.Combine(folder, "skewed-clock.so"), Repository.Beside("skewed-clock.c"));
        using var compiler = Process.Start("gcc", ["-shared", "-fPIC", "-o", library, source, "-ldl"]);
        await compiler.WaitForExitAsync();
        Assert.Equal(0, compiler.ExitCode);
        return library;
    }

    public void ApplyTo(ProcessStartInfo start) =>
        (start.Environment["LD_PRELOAD"], start.Environment["CLOCK_OFFSET"]) = (library, offsetFile);

    public void SetOffset(long seconds) => _offset.Write(0, seconds);

    public void Dispose() => _offset.Dispose();

    private static MemoryMappedViewAccessor Map(string path)
    {
        using var file = MemoryMappedFile.CreateFromFile(path, FileMode.CreateNew, null, sizeof(long));
        return file.CreateViewAccessor();
    }
}
