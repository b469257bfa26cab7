using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;

namespace FloodActors;

/// <summary>
/// Makes all floods of an actor system leave gracefully during <see cref="CoordinatedShutdown"/>. The task has a
/// dedicated phase, so each flood can use its full <c>leave-timeout</c>. That phase follows <c>service-stop</c> and
/// <c>cluster-exiting</c>, so that services, sharded entities and singletons can publish until they have stopped.
/// </summary>
internal sealed class ShutdownLeaveTask
{
    /// <summary>
    /// How much longer than <c>flood.leave-timeout</c> the shutdown waits for a node. A node that has not stopped by
    /// then is stuck in application code.
    /// </summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(1);

    private readonly EscapingLogger _log;
    private readonly CoordinatedShutdown _shutdown;
    private readonly string _phase;
    private volatile bool _hasBegun;

    public ShutdownLeaveTask(ExtendedActorSystem system, Func<Flood[]> floods)
    {
        _log = EscapingLogger.For(system, typeof(Flood));
        _shutdown = CoordinatedShutdown.Get(system);
        _phase = KnownPhase("flood-cluster-leave", CoordinatedShutdown.PhaseClusterExitingDone);
        AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, () =>
        {
            foreach (var flood in floods()) flood.BeginShutdown(hasStartFailed: false);
            return Task.CompletedTask;
        });
        // Handlers stop before the services that they use. In a cluster, entities and singletons still need them.
        var stopPhase = KnownPhase("flood-leave", CoordinatedShutdown.PhaseServiceRequestsDone);
        if (!system.Settings.HasCluster)
            AddTask(stopPhase, () => _hasBegun ? Task.CompletedTask : ForEachFlood(StopHandlersAsync, stopPhase));
        // If the application replaces the built-in phase's depends-on, Akka may run the dedicated phase after the
        // system has terminated. So the floods leave in whichever phase comes first.
        foreach (var phase in new[] { _phase, CoordinatedShutdown.PhaseClusterExitingDone }.Distinct())
            AddTask(phase, () =>
            {
                if (_hasBegun) return Task.CompletedTask;
                _hasBegun = true;
                return ForEachFlood(LeaveAsync, phase);
            });

        Task ForEachFlood(Func<Flood, string, Task> step, string phase) =>
            Task.WhenAll(floods().Select(flood => step(flood, phase)));
    }

    /// <summary>True once the floods have been told to leave. The task does not see floods that start later.</summary>
    public bool HasBegun => _hasBegun;

    /// <summary>Publishes the messages that an adapter still buffers. It runs just before its flood leaves.</summary>
    public ConcurrentDictionary<Flood, Func<Task>> FinalFlushes { get; } = new();

    /// <summary>Warns if the shutdown phase would time out before the flood's <c>leave-timeout</c>.</summary>
    public void WarnIfPhaseTooShort(string flood, TimeSpan leaveTimeout)
    {
        var limit = _shutdown.Timeout(_phase);
        if (limit >= leaveTimeout) return;
        _log.Warning(
            "Flood '{Flood}': flood.leave-timeout is {LeaveTimeout}, but Akka ends the phase in which the flood leaves "
            + "after {PhaseTimeout}. Set akka.coordinated-shutdown.phases.{Phase}.timeout to more than {Minimum} when "
            + "the actor system is created, or create it with FloodExtension.DefaultConfig() as a fallback",
            flood, leaveTimeout, limit, _phase, leaveTimeout);
    }

    /// <summary>
    /// Returns the shutdown phase to run in: the dedicated phase if Akka knows it, otherwise the built-in phase.
    /// <para>
    /// Akka reads the list of phases only once, on the first use of <see cref="CoordinatedShutdown"/>. In a cluster,
    /// that happens before this library injects its default configuration, so the phase may be missing.
    /// </para>
    /// </summary>
    private string KnownPhase(string dedicated, string builtIn)
    {
        try
        {
            _shutdown.Timeout(dedicated);
            return dedicated;
        }
        catch (ArgumentException)
        {
            return builtIn;
        }
    }

    private void AddTask(string phase, Func<Task> task) => _shutdown.AddTask(phase, "flood-leave", async () =>
    {
        await task().ConfigureAwait(false);
        return Akka.Done.Instance;
    });

    private async Task StopHandlersAsync(Flood flood, string phase)
    {
        await flood.DrainIfRequestedAsync(_shutdown.Timeout(phase)).ConfigureAwait(false);
        await flood.StopHandlersAsync().ConfigureAwait(false);
    }

    private async Task LeaveAsync(Flood flood, string phase)
    {
        await flood.DrainIfRequestedAsync(_shutdown.Timeout(phase)).ConfigureAwait(false);
        await flood.DrainRespondersAsync(_shutdown.Timeout(phase)).ConfigureAwait(false);
        // If the flush times out, the leave rejects its remaining messages, and the adapter reports them.
        if (FinalFlushes.TryGetValue(flood, out var flush))
            await flush().WaitAsync(flood.Settings.LeaveTimeout + Margin)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            var left = await flood.LeaveAsync().WaitAsync(flood.Settings.LeaveTimeout + Margin).ConfigureAwait(false);
            if (left.Unacknowledged > 0)
                _log.Error(
                    "Flood '{Flood}' has left, and no peer has acknowledged {Count} messages that were published here. "
                    + "{Consequence}. Check that its peers are reachable, or raise flood.leave-timeout",
                    flood.Name, Math.Max(left.Unacknowledged, left.Unshared),
                    flood.Settings.StorePath.Length > 0 ? "They are only in this node's store" : "They may be lost");
            else if (left.Unshared > 0)
                _log.Warning(
                    "Flood '{Flood}' has left while it was isolated: {Count} messages that were appended here are lost",
                    flood.Name, left.Unshared);
            // Do not warn about peers that have also left, because nodes that shut down together need not wait for each
            // other.
            foreach (var (peer, outcome, notSent) in left.Peers.Where(peer => !peer.HasLeft))
            {
                if (outcome == FlushOutcome.Skipped)
                    _log.Warning(
                        "Flood '{Flood}' has left, and {Peer} may lack {Count} messages that were not sent to it",
                        flood.Name, peer, notSent);
                else if (outcome != FlushOutcome.Taken)
                    _log.Warning(
                        "Flood '{Flood}' has left, and {Peer} may be missing messages: {Outcome}",
                        flood.Name, peer, outcome);
            }
        }
        catch (TimeoutException)
        {
            _log.Warning(
                "Flood '{Flood}' could not leave within flood.leave-timeout = {LeaveTimeout}: {Reason}", flood.Name,
                flood.Settings.LeaveTimeout, flood.RunningValidation?.ToString() ?? "its actor does not answer");
        }
    }
}
