using System.ComponentModel;

namespace FloodActors.Deployments;

/// <summary>Skips a theory if none of its deployments is selected, or if this machine cannot run them.</summary>
internal sealed class DeploymentTheoryAttribute : TheoryAttribute
{
    private static readonly Lazy<string?> s_whySkipped = new(() => Task.Run(WhySkippedAsync).GetAwaiter().GetResult());

    public DeploymentTheoryAttribute(bool inContainers) => Skip =
        DeploymentTests.Names(inContainers).Count == 0 ? "FLOOD_DEPLOYMENTS selects no deployment of this kind."
        : inContainers ? new LinuxFactAttribute().Skip ?? s_whySkipped.Value
        : new UnixFactAttribute().Skip;

    private static async Task<string?> WhySkippedAsync()
    {
        try
        {
            await using var network = new ContainerNetwork(isIPv6: true);
            await network.StartAsync(new CachingDnsServer(_ => [], TimeSpan.Zero));
            return null;
        }
        catch (Exception e) when (e is IOException or Win32Exception)
        {
            return $"Containers need root, IPv6, and the programs unshare, nsenter and ip. {e.Message}";
        }
    }
}
