using System.Diagnostics;

namespace FloodActors.Benchmarks.Support.Brokers;

/// <summary>A running broker that all nodes of a system connect to. Disposing kills the broker.</summary>
public interface IBroker : IAsyncDisposable
{
    Process Process { get; }

    string Url { get; }
}
