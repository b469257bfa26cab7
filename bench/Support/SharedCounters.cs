using System.IO.MemoryMappedFiles;

namespace FloodActors.Benchmarks.Support;

/// <summary>
/// An array of counters in a memory-mapped file. Processes report deliveries through it, so that measuring adds no
/// traffic to the system under test. Use <see cref="Volatile"/> or <see cref="Interlocked"/> to access a counter.
/// </summary>
public sealed unsafe class SharedCounters : IDisposable
{
    private readonly MemoryMappedViewAccessor _view;
    private readonly byte* _start;
    private readonly int _count;

    /// <summary>Opens or creates the file. New counters are zero.</summary>
    public SharedCounters(string path, int count)
    {
        using var file = MemoryMappedFile.CreateFromFile(
            File.Open(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite), mapName: null,
            count * sizeof(long), MemoryMappedFileAccess.ReadWrite, HandleInheritability.None, leaveOpen: false);
        (_view, _count) = (file.CreateViewAccessor(), count);
        _view.SafeMemoryMappedViewHandle.AcquirePointer(ref _start);
    }

    public ref long this[int index] => ref new Span<long>(_start, _count)[index];

    public void Dispose()
    {
        _view.SafeMemoryMappedViewHandle.ReleasePointer();
        _view.Dispose();
    }
}
