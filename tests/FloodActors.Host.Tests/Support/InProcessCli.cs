using System.CommandLine;
using System.Text;
using FloodActors.Host.Commands;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Tests;

/// <summary>
/// Runs commands in the test process, with a private data folder. It changes the environment and
/// <see cref="Console.Out"/>, so its tests belong to the <see cref="ExclusiveCollection"/>.
/// </summary>
internal sealed class InProcessCli : IDisposable
{
    private readonly Dictionary<string, string?> _original = [];
    private readonly Func<Environment.SpecialFolder, string> _originalFolders = UserDataFolder.ResolveSpecialFolder;

    public InProcessCli()
    {
        Set("XDG_DATA_HOME", Folder);
        Set("XDG_CONFIG_HOME", "/dev/null");
        Set("FLOOD_PEER", null);
        // .NET reads the XDG variables only on Linux.
        if (!OperatingSystem.IsLinux()) UserDataFolder.ResolveSpecialFolder = _ => Folder;
    }

    /// <summary>The private folder. On macOS, the user's temporary folder is too long for a socket's path.</summary>
    public string Folder { get; } = OperatingSystem.IsMacOS()
        ? Directory.CreateDirectory($"/tmp/{Path.GetRandomFileName()}").FullName
        : Directory.CreateTempSubdirectory("flood-").FullName;

    /// <summary>Runs a command and returns what it wrote to <see cref="Console.Out"/>.</summary>
    /// <exception cref="HostException">The command failed.</exception>
    public static async Task<string> Run(params string[] arguments)
    {
        var console = Console.Out;
        await using var output = new ConsoleCaptureWriter(console);
        Console.SetOut(output);
        try
        {
            var configuration =
                new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null };
            var parsed = CommandLine.Parse(arguments);
            Assert.Empty(parsed.Errors);
            Assert.Equal(ExitCodes.Done, await parsed.InvokeAsync(configuration).WaitAsync(Eventually.DefaultTimeout));
            return output.ToString();
        }
        finally
        {
            Console.SetOut(console);
        }
    }

    /// <summary>Runs a command that must fail, and returns its error message.</summary>
    public static async Task<string> ErrorOf(params string[] arguments) =>
        (await Assert.ThrowsAsync<HostException>(() => Run(arguments))).Message;

    /// <summary>Sets an environment variable until this object is disposed.</summary>
    public void Set(string name, string? value)
    {
        _original.TryAdd(name, Environment.GetEnvironmentVariable(name));
        Environment.SetEnvironmentVariable(name, value);
    }

    public void Dispose()
    {
        foreach (var (name, value) in _original) Environment.SetEnvironmentVariable(name, value);
        UserDataFolder.ResolveSpecialFolder = _originalFolders;
        Directory.Delete(Folder, recursive: true);
    }

    /// <summary>
    /// Captures console output from the async flow that created this writer. Other output, such as Akka's log, goes to
    /// the real console.
    /// </summary>
    private sealed class ConsoleCaptureWriter(TextWriter console) : TextWriter
    {
        private readonly AsyncLocal<StringBuilder?> _text = new() { Value = new StringBuilder() };

        public override Encoding Encoding => Encoding.UTF8;

        public override void Write(char value)
        {
            if (_text.Value is { } text) text.Append(value);
            else console.Write(value);
        }

        public override string ToString() => $"{_text.Value}";
    }
}
