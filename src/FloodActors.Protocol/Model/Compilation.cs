using System.Runtime.CompilerServices;

namespace FloodActors;

/// <summary>Controls how the JIT compiler treats a method.</summary>
internal static class Compilation
{
    /// <summary>
    /// Optimizes a method once, at its first call. This is for methods that run for every message, frame or tick, and
    /// that compile to more than about 600 bytes, including what they inline.
    /// </summary>
    /// <remarks>
    /// <para>
    /// The runtime compiles a frequently called method twice more, first with instrumentation and then with the
    /// collected profile. One background thread does both compilations, in order. In a new process under load, the JSON
    /// and hash libraries would therefore stay instrumented, and several times slower, until that thread had also
    /// compiled the whole node. Marking only a few methods gains little.
    /// </para>
    /// <para>
    /// Do not mark small methods. A marked method gets no profile, which lowers warm throughput, and it adds to the
    /// start-up time, because ReadyToRun skips it. The section <c>documented-path</c> of <c>bench/all.sh</c> measures
    /// the gain and both costs.
    /// </para>
    /// </remarks>
    public const MethodImplOptions Untiered = MethodImplOptions.AggressiveOptimization;
}
