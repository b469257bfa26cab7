using System.Runtime.CompilerServices;

namespace FloodActors;

/// <summary>Controls how the JIT compiler treats a method.</summary>
internal static class Compilation
{
    /// <summary>
    /// Optimizes a method once, at its first call. This is for methods that run for every frame or tick, and that
    /// compile to more than about 600 bytes, including what they inline.
    /// </summary>
    /// <remarks>
    /// <para>
    /// The runtime compiles a frequently called method twice more, first with instrumentation and then with the
    /// collected profile. One background thread does both compilations, in order. In a new process under load, the code
    /// that runs for every message would therefore stay instrumented, and several times slower, until all per-frame
    /// code had been compiled.
    /// </para>
    /// <para>
    /// Do not use this for code that runs for every message, because that code needs the profile. Each marked method
    /// also adds to the start-up time, because ReadyToRun skips it. The sections <c>cold</c> and <c>ready-to-run</c> of
    /// <c>bench/all.sh</c> measure the gain and the cost.
    /// </para>
    /// </remarks>
    public const MethodImplOptions Untiered = MethodImplOptions.AggressiveOptimization;
}
