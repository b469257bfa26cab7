using Akka.Configuration;
using FloodActors.Hosting;

namespace FloodActors.Benchmarks.Support;

public static class AkkaSettings
{
    /// <summary>The settings of <see cref="FloodHostingOptions.Quiet"/>, for an actor system without a host.</summary>
    public static Config Quiet => LowIdleCpuConfig.Config();
}
