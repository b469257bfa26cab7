using System.Collections.Concurrent;
using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>
/// A child process of <see cref="Program"/>, which runs one node at a time. Most of a short run's CPU time goes into
/// loading and compiling code, so a process whose node has stopped gracefully runs another node later, unless
/// <c>FLOOD_DEPLOYMENTS_REUSE</c> is 0.
/// </summary>
internal sealed class Worker
{
    private static readonly ConcurrentStack<Worker> s_idle = [], s_idleWithLimit = [];

    private readonly ConcurrentStack<Worker> _pool;

    public Worker(string[] command, string folder, Action<string> onLine, bool limitMemory = false)
    {
        (OnLine, _pool) = (onLine, PoolOf(limitMemory));
        var start = new ProcessStartInfo(command[0], command[1..]) { WorkingDirectory = folder };
        // Many short-lived processes share few cores, so they do not spin, recompile or remap compiled code.
        start.Environment["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0";
        start.Environment["DOTNET_TC_CallCountingDelayMs"] = $"{600_000:X}";
        start.Environment["DOTNET_EnableWriteXorExecute"] = "0";
        // This is the heap limit that .NET sets in a container with 256 MiB.
        if (limitMemory) start.Environment["DOTNET_GCHeapHardLimit"] = $"{192 << 20:X}";
        Process = new ChildProcess(start, line => OnLine(line), line => OnLine(line));
        ExitCode = Process.WaitForExitAsync();
    }

    public static bool IsReused { get; } = Environment.GetEnvironmentVariable("FLOOD_DEPLOYMENTS_REUSE") != "0";

    /// <summary>The command that runs <see cref="Program"/>, without arguments.</summary>
    public static string[] Command => ["dotnet", typeof(Program).Assembly.Location];

    public ChildProcess Process { get; }

    public Task<int> ExitCode { get; }

    private Action<string> OnLine { get; set; }

    public static Worker Rent(Action<string> onLine, bool limitMemory)
    {
        if (!PoolOf(limitMemory).TryPop(out var worker))
            return new Worker(Command, AppContext.BaseDirectory, onLine, limitMemory);
        worker.OnLine = onLine;
        return worker;
    }

    public static async Task EndIdleAsync()
    {
        while (s_idle.TryPop(out var idle) || s_idleWithLimit.TryPop(out idle)) await idle.Process.DisposeAsync();
    }

    public void Return() => _pool.Push(this);

    private static ConcurrentStack<Worker> PoolOf(bool limitMemory) => limitMemory ? s_idleWithLimit : s_idle;
}
