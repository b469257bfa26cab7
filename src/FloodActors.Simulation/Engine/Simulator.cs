namespace FloodActors.Simulation;

/// <summary>
/// Runs a network of nodes under virtual time, in one thread, from one seed. The nodes run the library's own code; only
/// clocks, sockets and actors are simulated. Every delivery guarantee is checked after every step.
/// </summary>
public static class Simulator
{
    /// <summary>Runs a simulation to its end, or until the first guarantee is violated.</summary>
    /// <param name="options">The complete input of the simulation.</param>
    /// <param name="progress">Called about once a second.</param>
    /// <exception cref="FloodConfigurationException">A setting is out of range.</exception>
    public static SimulationReport Run(SimulationOptions options, IProgress<SimulationProgress>? progress = null) =>
        new SimWorld(options).Run(progress);

    /// <summary>
    /// Runs a fault-free flood of a million nodes or more, at about 3 kB and a few microseconds per node. The link
    /// protocol is skipped: each message simply arrives after the latency.
    /// <see cref="SimulationOptions.EncodedFrames"/>, <see cref="SimulationOptions.BothEndsDial"/> and
    /// <see cref="SimulationOptions.SubscriberDelay"/> have no effect.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// The options contain faults, or a network that loses, repeats or reorders messages, or has limited bandwidth.
    /// </exception>
    public static SimulationReport RunDirect(SimulationOptions options,
        IProgress<SimulationProgress>? progress = null) => new FaultFreeFastSimulator(options).Run(progress);

    /// <summary>
    /// Runs a simulation twice to measure how much later messages arrive than under plain flooding. The second run uses
    /// <c>flood.redundancy = all</c>, which is the fastest possible delivery because it uses every path.
    /// </summary>
    internal static SimulationReport RunBesideFlood(
        SimulationOptions options, IProgress<SimulationProgress>? progress = null)
    {
        var report = Run(options with { NotesTimes = true }, progress);
        return report.WithRepairTimes(Run(options.AsPlainFlood() with { NotesTimes = true }, progress), options);
    }

    internal static SimulationReport Run(SimulationOptions options, Mutation mutation) =>
        new SimWorld(options, mutation).Run();
}
