using Akka.Actor;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace FloodActors.Hosting;

/// <summary>
/// Creates the options of the floods that <c>AddFloodNode</c> adds. The base class then applies the application's
/// <c>Configure</c> and <c>PostConfigure</c> calls. The options of a named flood have that flood's name.
/// </summary>
internal sealed class NodeOptionsFactory(
    IServiceProvider services, IConfiguration section, Action<FloodHostingOptions> configureDefault)
    : OptionsFactory<FloodHostingOptions>(
        services.GetServices<IConfigureOptions<FloodHostingOptions>>(),
        services.GetServices<IPostConfigureOptions<FloodHostingOptions>>(),
        services.GetServices<IValidateOptions<FloodHostingOptions>>())
{
    protected override FloodHostingOptions CreateInstance(string name)
    {
        var root = services.GetService<IConfiguration>();
        var node = new NodeConfigurationReader(section, root);
        var instance = node.Instances.GetValueOrDefault(name);
        var options = node.HasDiscovery(instance) ? new DiscoveredFloodHostingOptions() : new FloodHostingOptions();
        options.HostConfiguration = root;
        if (name != Options.DefaultName)
        {
            (options.Name, options.InstanceSection) = (name, instance);
            return options;
        }
        (options.Configuration, options.NodeKeys) = (section, NodeConfigurationReader.Keys);
        options.Hardened = node.IsHardened;
        configureDefault(options);
        return options;
    }
}

/// <summary>
/// Supplies the effective settings of a running flood to <c>IOptions</c>, <c>IOptionsSnapshot</c> and
/// <c>IOptionsMonitor</c>.
/// </summary>
internal sealed class EffectiveSettingsFactory(IServiceProvider services) : IOptionsFactory<FloodSettings>
{
    public FloodSettings Create(string name) => name == Options.DefaultName
        ? services.GetRequiredService<Flood>().Settings
        : HostedFloodRegistry.GetOrStart(services.GetRequiredService<ActorSystem>(), name).Settings;
}
