using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace FloodActors.Hosting;

internal static class HostOptionsExtensions
{
    extension(IServiceProvider services)
    {
        public HostOptions HostOptions => services.GetRequiredService<IOptions<HostOptions>>().Value;
    }
}
