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
    private const BindingFlags InstanceFields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly Lock _gate = new();
    private readonly HashSet<Participant> _pending = [];
    private Task? _step; // shared, because a host can be stopped twice

    /// <summary>
    /// Adds the step to the host that is starting the caller. Returns false if the given host neither is that of .NET
    /// nor holds it in a field, directly or through other decorators.
    /// </summary>
    public static bool TryAdd(IHost? host, IHostedLifecycleService caller, Func<CancellationToken, Task> step)
    {
        var type = Type.GetType("Microsoft.Extensions.Hosting.Internal.Host, Microsoft.Extensions.Hosting");
        if (host is null || type?.GetField("_hostedLifecycleServices", InstanceFields) is not { } list) return false;
        foreach (var inner in Unwrap(host).Where(type.IsInstanceOfType))
        {
            if (list.GetValue(inner) is not List<IHostedLifecycleService> services || !services.Contains(caller))
                continue;
            list.SetValue(inner, services.ConvertAll<IHostedLifecycleService>(new StoppingBarrier(step).Join));
            return true;
        }
        return false;
    }

    /// <summary>Returns a host and all hosts that it decorates.</summary>
    private static List<IHost> Unwrap(IHost host)
    {
        List<IHost> hosts = [host];
        for (var i = 0; i < hosts.Count; i++)
            for (var type = hosts[i].GetType(); type is not null; type = type.BaseType)
                foreach (var field in type.GetFields(InstanceFields))
                    if (field.GetValue(hosts[i]) is IHost inner && !hosts.Contains(inner)) hosts.Add(inner);
        return hosts;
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
