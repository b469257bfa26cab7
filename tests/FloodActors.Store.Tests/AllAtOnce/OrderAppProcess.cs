using FloodActors.Store.Tests.Killed;

namespace FloodActors.Store.Tests.AllAtOnce;

/// <summary>
/// A process that runs <see cref="OrderProgram"/>. Each start may choose another release or simulate power failures.
/// </summary>
/// <param name="name">The node name.</param>
/// <param name="folder">The folder for the node's files.</param>
/// <param name="library">The native library that records synced file contents.</param>
/// <param name="baseline">The program built against the baseline's library; null if unavailable.</param>
internal sealed class OrderAppProcess(string name, string folder, string library, string? baseline) : IDisposable
{
    private readonly string _synced = Path.Combine(folder, $"{name}.synced");
    private bool _mayLosePower;
    private int _kind = -1;

    /// <summary>The process and its recorded output.</summary>
    public KillableNodeProcess Process { get; } = new(name, folder);

    public string Name => name;

    public required int Port { get; init; }

    public required string Peers { get; init; }

    public required int PauseMs { get; init; }

    public int Kills { get; private set; }

    public int PowerCuts { get; private set; }

    public int ReleaseChanges { get; private set; }

    /// <inheritdoc cref="KillableNodeProcess.Saved"/>
    public IEnumerable<string> Saved => Process.Saved;

    /// <inheritdoc cref="KillableNodeProcess.Handled"/>
    public string[] Handled => Process.Handled;

    /// <summary>Starts the process with a randomly chosen version of the application or of the library.</summary>
    public void Start(Random random)
    {
        var (kind, mayLosePower) = (random.Next(baseline is null ? 2 : 3), random.Next(2) == 0);
        if (kind != _kind && _kind >= 0) ReleaseChanges++;
        _kind = kind;
        Start(kind == 2 ? baseline! : CurrentProgram, kind == 1 ? 2 : 1, isFixed: false, mayLosePower);
    }

    /// <summary>
    /// Starts the bug-free version of the application, which handles every order and appends nothing.
    /// </summary>
    public void StartFixed() => Start(CurrentProgram, release: 2, isFixed: true, mayLosePower: false);

    /// <summary>Shuts the node down gracefully, and waits for its process to exit.</summary>
    public Task Leave() => Process.Leave();

    /// <summary>Kills the process and, if enabled, simulates a power failure.</summary>
    public async Task Crash()
    {
        await Process.Kill();
        if (!_mayLosePower)
        {
            Kills++;
            return;
        }
        PowerCuts++;
        foreach (var file in Directory.GetFiles(folder, $"{name}.db*")) File.Delete(file);
        foreach (var file in Directory.GetFiles(_synced)) File.Copy(file, Path.Combine(folder, Path.GetFileName(file)));
    }

    public void Dispose() => Process.Dispose();

    private static string CurrentProgram => typeof(OrderAppProcess).Assembly.Location;

    private void Start(string program, int release, bool isFixed, bool mayLosePower)
    {
        _mayLosePower = mayLosePower;
        if (Directory.Exists(_synced)) Directory.Delete(_synced, recursive: true);
        Directory.CreateDirectory(_synced);
        // Treat the existing database files as already fsynced, so that a simulated power failure keeps them.
        foreach (var file in mayLosePower ? Directory.GetFiles(folder, $"{name}.db*") : [])
            if (!file.EndsWith("-shm", StringComparison.Ordinal))
                File.Copy(file, Path.Combine(_synced, Path.GetFileName(file)));
        var arguments = OrderProgram.Arguments(
            name, folder, Port, Peers, isFixed ? 0 : PauseMs, release, isFixed);
        if (mayLosePower) Process.Start(program, arguments, ("LD_PRELOAD", library), ("SYNCED", _synced));
        else Process.Start(program, arguments);
    }
}
