using System.Runtime;
using System.Runtime.CompilerServices;

namespace FloodActors.Sections;

/// <summary>Refuses to start under Native AOT, where a node would fail later with an unrelated error.</summary>
internal static class NativeAotCheck
{
    /// <exception cref="FloodConfigurationException">The application was compiled with Native AOT.</exception>
    public static void Run() => Run(RuntimeFeature.IsDynamicCodeSupported, JitInfo.GetCompiledMethodCount());

    /// <summary>
    /// <c>PublishAot</c> also turns dynamic code off under <c>dotnet run</c>, where a node works. That runtime differs
    /// from Native AOT in having a JIT compiler.
    /// </summary>
    internal static void Run(bool supportsDynamicCode, long jitCompiledMethods)
    {
        if (supportsDynamicCode || jitCompiledMethods > 0) return;
        throw new FloodConfigurationException(
            "FloodActors does not support Native AOT, because Akka.NET creates its actors by reflection. Remove "
            + "PublishAot from the project. PublishTrimmed and PublishReadyToRun are supported.");
    }
}
