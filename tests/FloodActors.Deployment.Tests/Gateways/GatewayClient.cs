using Akka.Actor;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace FloodActors.Deployments;

/// <summary>One node's use of a <see cref="Gateway"/> in one run. Opening the gateway fills in its steps.</summary>
internal sealed class GatewayClient(Receiver receiver, IServiceProvider services)
{
    private volatile bool _isClosing;

    public Receiver Receiver => receiver;

    public string Name => receiver.Name;

    public NodeIdentity Identity => services.GetRequiredService<NodeIdentity>();

    public Flood Flood => services.GetRequiredService<Flood>();

    public ActorSystem System => services.GetRequiredService<ActorSystem>();

    public Func<Outgoing, Task> Send { get; set; } = null!;

    /// <summary>Runs before the first send.</summary>
    public Func<Task> BeforeSending { get; set; } = () => Task.CompletedTask;

    /// <summary>Runs after the last send, before the host stops.</summary>
    public Func<Task> BeforeHostStops { get; set; } = () => Task.CompletedTask;

    /// <summary>Runs when the node has stopped.</summary>
    public Func<Task> AfterHostStops { get; set; } = () => Task.CompletedTask;

    public Task CloseAsync()
    {
        _isClosing = true;
        return RunStepAsync(BeforeHostStops, "before");
    }

    public Task DrainAsync() => RunStepAsync(AfterHostStops, "after");

    /// <summary>Awaits a reader. Only a stop may end it, and a stop may also make it fail.</summary>
    public async Task WatchAsync(Task reading)
    {
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_isClosing) Report.Violation($"The reader of {Name} has ended: {reading.Exception?.Message}");
    }

    /// <summary>Gives an adapter's own container the node and the application's log.</summary>
    public IServiceCollection AddNodeTo(IServiceCollection container) =>
        container.AddLogging().AddSingleton(Flood).AddSingleton(services.GetRequiredService<ILoggerFactory>());

    /// <summary>Prepares a web server. It has its own host, so that the drawn host stays as it is.</summary>
    public WebApplicationBuilder CreateWebBuilder()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        AddNodeTo(builder.Services).AddRouting();
        return builder;
    }

    /// <summary>Names the gateway that holds up a stop, before the checker's own wait times out.</summary>
    private async Task RunStepAsync(Func<Task> step, string when)
    {
        try
        {
            await Task.Run(step).WaitAsync(TimeSpan.FromMinutes(1));
        }
        catch (TimeoutException)
        {
            Report.Violation($"{Name} did not close {when} the host's stop.");
        }
    }
}
