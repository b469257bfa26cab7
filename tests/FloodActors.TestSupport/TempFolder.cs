namespace FloodActors.Tests;

/// <summary>A new temporary folder. Disposing it deletes the folder with its contents.</summary>
public sealed class TempFolder : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("flood-").FullName;

    public string PathOf(string file) => System.IO.Path.Combine(Path, file);

    public void Dispose() => Directory.Delete(Path, recursive: true);
}

/// <summary>Gives each test of a class a temporary folder, which is deleted after any <c>DisposeAsync</c>.</summary>
public abstract class InFolder : IDisposable
{
    private readonly TempFolder _folder = new();

    protected string Folder => _folder.Path;

    public void Dispose()
    {
        _folder.Dispose();
        GC.SuppressFinalize(this);
    }
}
