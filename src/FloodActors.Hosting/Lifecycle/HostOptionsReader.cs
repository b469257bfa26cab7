using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Options;

namespace FloodActors.Hosting;

/// <summary>
/// Reads <c>HostOptions</c> by reflection, because this package depends only on the host's abstractions.
/// </summary>
internal static class HostOptionsReader
{
    public static TimeSpan ShutdownTimeout(IServiceProvider services) =>
        Read(services, nameof(ShutdownTimeout)) as TimeSpan? ?? TimeSpan.FromSeconds(30);

    public static bool ServicesStopConcurrently(IServiceProvider services) =>
        Read(services, nameof(ServicesStopConcurrently)) is true;

    [UnconditionalSuppressMessage(
        "AOT", "IL3050", Justification = "The host itself instantiates IOptions<HostOptions>.")]
    [UnconditionalSuppressMessage("Trimming", "IL2071", Justification = "The host itself constructs HostOptions.")]
    private static object? Read(IServiceProvider services, string property) =>
        Type.GetType("Microsoft.Extensions.Hosting.HostOptions, Microsoft.Extensions.Hosting") is { } type
            && services.GetService(typeof(IOptions<>).MakeGenericType(type)) is IOptions<object> options
            ? type.GetProperty(property)?.GetValue(options.Value) : null;
}
