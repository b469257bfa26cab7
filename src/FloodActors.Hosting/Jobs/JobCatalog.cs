using System.Collections.Concurrent;
using FloodActors.Topics;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Jobs;

/// <summary>Finds the registration of a job by the job's class.</summary>
internal sealed class JobCatalog(IServiceProvider root, IEnumerable<JobRegistration> registrations)
{
    private readonly ILookup<Type, JobRegistration> _byClass = registrations.ToLookup(job => job.Class);
    private readonly ConcurrentDictionary<string, FloodName> _names = new();

    /// <summary>
    /// Returns the registration of the job's runtime class, or else the registration of <typeparamref name="TJob"/>.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// Neither class is registered in this flood, or the flood's settings do not allow jobs, as when it has no store.
    /// </exception>
    public JobRegistration Find<TJob>(TJob job, Flood flood)
    {
        var type = job?.GetType() ?? throw new ArgumentNullException(nameof(job));
        var name = _names.GetOrAdd(flood.Name, static text => text);
        var registration = _byClass[type].Concat(_byClass[typeof(TJob)]).FirstOrDefault(one => one.FloodName == name)
            ?? throw new InvalidOperationException(DescribeMissing(type, flood));
        registration.ThrowIfUnsupported(flood);
        return registration;
    }

    /// <summary>Returns the flood with this name, and starts it if it is not running yet.</summary>
    public Flood FloodOf(string name) => root.GetRequiredService<RunningHandlers>().FloodOf(name, "A job");

    private string DescribeMissing(Type type, Flood flood)
    {
        var name = TypeFamily.SimpleNameOf(type);
        var arguments = flood.Name == Flood.DefaultName ? "\"NAME\"" : $"\"NAME\", flood: \"{flood.Name}\"";
        var elsewhere = _byClass[type].FirstOrDefault() is { } other
            ? $", but in the flood '{other.FloodName}'. Enqueue it with the service of that flood, or register it here"
            : ". Register it";
        return $"{type} is not registered as a job in the flood '{flood.Name}'{elsewhere} with "
            + $"services.AddFloodJob<{name}, THandler>({arguments}). If another service handles it, use "
            + $"services.AddFloodJob<{name}>({arguments}).";
    }
}
