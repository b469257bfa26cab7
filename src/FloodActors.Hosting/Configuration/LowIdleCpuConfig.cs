using Akka.Configuration;

namespace FloodActors.Hosting;

/// <summary>Akka settings that reduce a node's CPU use, especially when idle. The CLI uses the same settings.</summary>
internal static class LowIdleCpuConfig
{
    /// <summary>
    /// The <c>AppContext</c> switch that enables these settings for every flood. buildTransitive/FloodActors.targets
    /// sets it from the MSBuild property <c>FloodQuiet</c>.
    /// </summary>
    public const string Switch = "FloodActors.Quiet";

    public static Config Config() => ConfigurationFactory.ParseString(
        """
        akka {
          # Akka's scheduler wakes up 100 times a second. This one is as precise, but sleeps until its next deadline.
          scheduler.implementation = "FloodActors.Actors.DeadlineScheduler, FloodActors"

          # The flood itself counts undelivered messages, with the reason.
          log-dead-letters = off
          log-dead-letters-during-shutdown = off

          remote {
            # With the default of 5 s the order in which nodes start would matter.
            retry-gate-closed-for = 250ms

            # Each connection has a timer with half this period. Must stay below the 2 s after which Akka sends again.
            system-message-ack-piggyback-timeout = 1s

            # An actor of Akka.Remote that sends to another one runs it next on the same thread, like the flood's
            # actors.
            default-remote-dispatcher {
              type = Dispatcher
              executor = "FloodActors.Actors.HandOverExecutorConfigurator, FloodActors"
              throughput = 30
            }
          }
        }
        """);
}
