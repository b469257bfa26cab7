namespace FloodActors.Host.Tests;

/// <summary>A temporary file for <c>--config</c> that is deleted on disposal.</summary>
internal sealed class TempConfigFile : IDisposable
{
    public TempConfigFile(string hocon) => File.WriteAllText(Path, hocon);

    public string Path { get; } = System.IO.Path.GetTempFileName();

    public void Dispose() => File.Delete(Path);
}
