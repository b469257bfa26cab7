using Akka.Actor;
using Akka.Configuration;

namespace FloodActors.Hosting;

/// <summary>
/// Lets the host, not Akka, handle SIGTERM. The host stops its services in order, including the actor system. Akka's
/// own shutdown hook would stop the system before the services that use it.
/// </summary>
internal static class HostShutdownConfig
{
    /// <summary>
    /// The first phase of <c>CoordinatedShutdown</c>, in which handlers finish their messages. Its timeout of one day
    /// is never reached, because the host's shutdown timeout ends the phase earlier.
    /// </summary>
    public const string DrainPhase = "flood-drain";

    public static Config Config() => ConfigurationFactory.ParseString(
        $$"""
        akka.stdout-logger-class = "{{typeof(ShutdownLogger).AssemblyQualifiedName}}"
        akka.coordinated-shutdown {
          run-by-clr-shutdown-hook = off
          phases {
            {{DrainPhase}}.timeout = 1d
            before-service-unbind.depends-on = [{{DrainPhase}}]
            # Keeps the phase in order if the application replaces the line above.
            service-unbind.depends-on = [before-service-unbind, {{DrainPhase}}]
          }
        }
        """);

    /// <summary>
    /// Runs <c>CoordinatedShutdown</c> on <see cref="Environment.Exit"/>, which stops no hosted services.
    /// </summary>
    public static void Watch(ActorSystem system)
    {
        AppDomain.CurrentDomain.ProcessExit += End;
        system.WhenTerminated.ContinueWith(
            _ => AppDomain.CurrentDomain.ProcessExit -= End, CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

        void End(object? sender, EventArgs e)
        {
            var shutdown = CoordinatedShutdown.Get(system);
            shutdown.Run(CoordinatedShutdown.ClrExitReason.Instance).Wait(shutdown.TotalTimeout);
        }
    }
}
