using System.Diagnostics;

namespace FloodActors.Benchmarks.Support.Brokers;

/// <summary>Runs the locally installed redis-server on a free loopback port, without persistence.</summary>
public sealed class RedisServer(Process process, int port) : IBroker
{
    private const string Name = "redis-server";

    public Process Process => process;

    public string Url => $"127.0.0.1:{port}";

    public static ThirdPartySoftware Describe() =>
        ThirdPartySoftware.Of(Name, ThirdPartySoftware.Find(Name), "--version");

    /// <summary>Starts the server. Its clients retry until it listens.</summary>
    public static RedisServer Start()
    {
        var port = FreePortFinder.Free(1)[0];
        string[] arguments =
            ["--bind", "127.0.0.1", "--port", $"{port}", "--save", "", "--appendonly", "no", "--logfile", "/dev/null"];
        return new RedisServer(Process.Start(ThirdPartySoftware.Find(Name)!, arguments), port);
    }

    public ValueTask DisposeAsync() => process.KillAndDisposeAsync();
}
