using System.Reflection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting;

/// <summary>
/// Runs a step after the <c>StoppingAsync</c> calls of all hosted services have ended, and before the host calls any
/// <c>StopAsync</c>.
/// </summary>
/// <remarks>
/// The host has no hook at that point if it stops its services concurrently, so this class decorates the entries of the
/// host's private list of lifecycle services. Decorating them in the container would miss later registrations, and
/// hide their types from the application. A step in <c>StopAsync</c> would be too late: a durable handler could pass a
/// message to a service that has stopped, and the message would be lost.
/// </remarks>
internal sealed class StoppingBarrier(Func<CancellationToken, Task> step)
{
    private readonly Lock _gate = new();
    private readonly HashSet<Participant> _pending = [];
    private Task? _step; // shared, because a host can be stopped twice

    /// <summary>Adds the step to a host that is starting. Returns false if the host is not that of .NET.</summary>
    public static bool TryAdd(IHost? host, Func<CancellationToken, Task> step)
    {
        var list = Type.GetType("Microsoft.Extensions.Hosting.Internal.Host, Microsoft.Extensions.Hosting")
            ?.GetField("_hostedLifecycleServices", BindingFlags.Instance | BindingFlags.NonPublic);
        if (list?.DeclaringType?.IsInstanceOfType(host) != true
            || list.GetValue(host) is not List<IHostedLifecycleService> services) return false;
        var barrier = new StoppingBarrier(step);
        list.SetValue(host, services.ConvertAll<IHostedLifecycleService>(barrier.Join));
        return true;
    }

    private Participant Join(IHostedLifecycleService service)
    {
        var participant = new Participant(service, this);
        _pending.Add(participant);
        return participant;
    }

    private Task ArriveAsync(Participant participant, CancellationToken deadline)
    {
        lock (_gate)
        {
            _pending.Remove(participant);
            return _pending.Count > 0 ? Task.CompletedTask : _step ??= step(deadline);
        }
    }

    private sealed class Participant(IHostedLifecycleService service, StoppingBarrier barrier) : IHostedLifecycleService
    {
        public Task StartingAsync(CancellationToken cancellationToken) => service.StartingAsync(cancellationToken);

        public Task StartAsync(CancellationToken cancellationToken) => service.StartAsync(cancellationToken);

        public Task StartedAsync(CancellationToken cancellationToken) => service.StartedAsync(cancellationToken);

        public async Task StoppingAsync(CancellationToken cancellationToken)
        {
            try
            {
                await service.StoppingAsync(cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                await barrier.ArriveAsync(this, cancellationToken).ConfigureAwait(false);
            }
        }

        public Task StopAsync(CancellationToken cancellationToken) => service.StopAsync(cancellationToken);

        public Task StoppedAsync(CancellationToken cancellationToken) => service.StoppedAsync(cancellationToken);
    }
}
