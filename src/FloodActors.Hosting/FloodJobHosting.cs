using System.Diagnostics.CodeAnalysis;
using FloodActors.Hosting;
using FloodActors.Hosting.Jobs;
using FloodActors.Hosting.Recurring;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace FloodActors.Jobs;

/// <summary>
/// Registers background jobs and their handlers. An application enqueues such a job through <see cref="IFloodJobs"/> or
/// through a transactional outbox.
/// </summary>
/// <remarks>
/// A job is encoded with the <see cref="IFloodCodec{T}"/> that is registered as a service, or else with the default
/// codec.
/// </remarks>
/// <example><code>
/// builder.Services.AddFloodJob&lt;Export, ExportHandler&gt;("export", options => options with { MaxConcurrency = 2 });
/// </code></example>
public static class FloodJobHosting
{
    /// <summary>
    /// Adds a job and its handler. The handler joins a consumer group with the job's name on the topic
    /// <c>flood-job.NAME</c>. Each job has its own topic, so the handler receives no jobs of other classes.
    /// </summary>
    /// <param name="services">
    /// The application's services. They must register a flood that has a store (a log on disk) and that derives message
    /// ids from the messages' content, which is the default (<c>flood.message-id = content</c>).
    /// </param>
    /// <param name="name">Unique in the flood: 1 to 80 letters, digits, hyphens, underscores or dots.</param>
    /// <param name="configure">
    /// Changes the options, as in <c>options => options with { MaxConcurrency = 2 }</c>. The function receives the
    /// defaults of a job: 21 attempts, a backoff from 1 second to 5 minutes, and a timeout of one hour. They also
    /// apply if it returns new options that do not set them.
    /// </param>
    /// <param name="flood">The name of the flood.</param>
    /// <typeparam name="TJob">The job's class.</typeparam>
    /// <typeparam name="THandler">The handler class.</typeparam>
    /// <exception cref="ArgumentException">
    /// The name is invalid or is registered for another class, <typeparamref name="TJob"/> is registered under another
    /// name, or the job has a handler already.
    /// </exception>
    [RequiresUnreferencedCode(FloodHandlerHosting.Reflects)]
    [RequiresDynamicCode(FloodHandlerHosting.Reflects)]
    public static IServiceCollection AddFloodJob<
        TJob, [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this IServiceCollection services, string name,
        Func<ConsumerOptions<TJob>, ConsumerOptions<TJob>>? configure = null, string flood = Flood.DefaultName)
        where THandler : class, IFloodHandler<TJob>
    {
        var options = JobDefaults.Complete(new ConsumerOptions<TJob>());
        if (configure is not null)
            options = JobDefaults.Complete(
                configure(options) ?? throw new ArgumentException("Return the options.", nameof(configure)));
        services.AddFloodJob<TJob>(name, flood);
        var topic = JobTopics.Of(name);
        if (InstancesOf<HandlerRegistration>(services).FirstOrDefault(one =>
                (one.Kind, one.FloodName, one.Topic, one.DurableName) == (HandlerKind.Consumer, flood, topic, name))
            is { } other)
            throw new ArgumentException(
                $"The job '{name}' already has the handler {other.Handler.Name}. Add its handler only once.",
                nameof(name));
        return services.AddFloodConsumer<THandler, TJob>(topic, name, options, flood);
    }

    /// <summary>
    /// Adds a job without a handler, for an application that only enqueues it. The application that handles the job
    /// must register it under the same name. This method may be called repeatedly for one job, and also in addition to
    /// the overload that adds the handler.
    /// </summary>
    /// <param name="services">
    /// The application's services. They must register a flood that has a store (a log on disk) and that derives message
    /// ids from the messages' content, which is the default (<c>flood.message-id = content</c>).
    /// </param>
    /// <param name="name">Unique in the flood: 1 to 80 letters, digits, hyphens, underscores or dots.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <typeparam name="TJob">The job's class.</typeparam>
    /// <exception cref="ArgumentException">
    /// The name is invalid or is registered for another class, or <typeparamref name="TJob"/> is registered under
    /// another name.
    /// </exception>
    [RequiresUnreferencedCode(FloodHandlerHosting.Reflects)]
    [RequiresDynamicCode(FloodHandlerHosting.Reflects)]
    public static IServiceCollection AddFloodJob<TJob>(
        this IServiceCollection services, string name, string flood = Flood.DefaultName)
    {
        ArgumentNullException.ThrowIfNull(services);
        JobName.ThrowIfInvalid(name, "job");
        ArgumentException.ThrowIfNullOrEmpty(flood);
        if (IsRegistered(services, name, typeof(TJob), flood)) return services;
        var topic = JobTopics.Of(name);
        var job = new JobRegistration(name, typeof(TJob), flood, EncodeAsync);
        services.AddJobService(flood == Flood.DefaultName ? null : flood);
        // Make the host call CheckAsync when it starts, even in an application that only enqueues the job. CheckAsync
        // starts no handler. It checks that the flood's settings allow jobs, makes the job's consumer group known to
        // this node even if the group has never had a member, and lets this node answer other nodes' queries about
        // jobs.
        return services.AddSingleton(job).AddRegistration(new(typeof(JobCatalog), Topic: "", flood, topic, CheckAsync)
        {
            Kind = HandlerKind.Service, Description = job.Description,
        });

        Task<StopHandler> CheckAsync(IServiceProvider provider, Flood node, CancellationToken cancellation)
        {
            job.ThrowIfUnsupported(node);
            node.Services.Ledger.DeclareJob(name);
            JobResponders.Start(node);
            return Task.FromResult<StopHandler>(_ => Task.CompletedTask);
        }

        async ValueTask<PreparedAppend> EncodeAsync(
            IServiceProvider scope, Flood node, object value, CancellationToken cancellation)
        {
            var options = await scope.GetRequiredService<PublishFilterRunner>()
                .RunAsync(scope, topic, (TJob)value, options: null, cancellation).ConfigureAwait(false);
            return node.Topic<TJob>(topic).PreparePublish((TJob)value, options, cancellation);
        }
    }

    /// <summary>
    /// Registers <see cref="IFloodJobs"/> and <see cref="IFloodRecurringJobs"/> for one flood. The service key is the
    /// flood's name, or null for the default flood. <see cref="IFloodJobs"/> must resolve the publish filters from its
    /// caller's scope, so it cannot be a singleton. It is transient rather than scoped, so that a singleton can still
    /// inject it.
    /// </summary>
    internal static IServiceCollection AddJobService(this IServiceCollection services, string? key)
    {
        services.TryAddSingleton<PublishFilterRunner>();
        services.TryAddSingleton<JobCatalog>();
        services.TryAddKeyedTransient<IFloodJobs>(key, (scope, _) => new FloodJobs(scope, key ?? Flood.DefaultName));
        services.TryAddKeyedSingleton<IFloodRecurringJobs>(
            key, (root, _) => new FloodRecurringJobs(root, key ?? Flood.DefaultName));
        return services;
    }

    /// <summary>
    /// Returns true if the class is already registered under this name. Throws if the class is registered under another
    /// name, or the name for another class.
    /// </summary>
    private static bool IsRegistered(IServiceCollection services, string name, Type type, string flood)
    {
        var other = InstancesOf<JobRegistration>(services)
            .FirstOrDefault(job => job.FloodName == flood && (job.Name == name || job.Class == type));
        if (other is null) return false;
        if (other.Name != name)
            throw new ArgumentException(
                $"{type} is already the job '{other.Name}', so it cannot also be the job '{name}'. The class selects "
                + "the job, so give each job its own class.", nameof(name));
        return other.Class == type ? true : throw new ArgumentException(
            $"The job '{name}' already has the class {other.Class}, so it cannot also have {type}. Give each class "
            + "its own name.", nameof(name));
    }

    private static IEnumerable<T> InstancesOf<T>(IServiceCollection services) =>
        services.Where(service => !service.IsKeyedService).Select(one => one.ImplementationInstance).OfType<T>();
}
