using System.Diagnostics.CodeAnalysis;
using FloodActors.Groups;
using FloodActors.Hosting.Jobs;
using FloodActors.Hosting.Recurring;
using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting;

/// <summary>Registers jobs that run on a cron schedule.</summary>
/// <example><code>
/// builder.Services.AddFloodRecurringJob&lt;Report&gt;("report", "0 2 * * *", new() { TimeZone = "Europe/Berlin" });
/// </code></example>
public static class FloodRecurringJobHosting
{
    /// <summary>
    /// Adds a job that runs on one instance of the application at each occurrence, which is a time that matches a cron
    /// expression. Each occurrence is published as a message to a consumer group with the job's name. Like any such
    /// group, the job has retries, dead letters and handler filters, and can be paused.
    /// </summary>
    /// <remarks>
    /// Runs do not overlap. Of the occurrences that come due during a run, a pause or an outage, only the latest runs.
    /// By default a failing run gets up to 21 attempts, spread over about an hour. The retries end earlier if the next
    /// occurrence is due before the next attempt. <see cref="IFloodRecurringJobs"/> lists, triggers and reschedules the
    /// jobs.
    /// </remarks>
    /// <param name="services">The services. They must include a flood with a store.</param>
    /// <param name="name">Unique in the flood: 1 to 80 letters, digits, hyphens, underscores or dots.</param>
    /// <param name="cron">
    /// A cron expression with five fields (minute, hour, day of the month, month, day of the week), optionally preceded
    /// by a field for the seconds, or a macro such as <c>@daily</c>. With <c>@manual</c>, the job has no schedule, and
    /// runs only through <see cref="IFloodRecurringJobs.TriggerAsync"/> or an operator's command.
    /// </param>
    /// <param name="options">The time zone and other options; null for UTC and the defaults.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <typeparam name="THandler">The handler class.</typeparam>
    /// <exception cref="ArgumentException">The name, the expression or the time zone is invalid.</exception>
    public static IServiceCollection AddFloodRecurringJob<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this IServiceCollection services, string name, string cron, RecurringJobOptions? options = null,
        string flood = Flood.DefaultName)
        where THandler : class, IFloodHandler<JobOccurrence>
    {
        ArgumentNullException.ThrowIfNull(services);
        ThrowIfInvalid(services, name, flood);
        options ??= new RecurringJobOptions();
        var publisher = new OccurrencePublisher(name, flood, JobSchedule.Parse(name, cron, options));
        var topic = RecurringJobStore.TopicOf(name);
        services.AddJobService(flood == Flood.DefaultName ? null : flood).TryAddScoped<THandler>();
        return services.AddSingleton(publisher).AddRegistration(new(typeof(THandler), topic, flood, name, StartAsync)
        {
            Kind = HandlerKind.RecurringJob, Description = $"The recurring job '{name}'",
        });

        async Task<StopHandler> StartAsync(IServiceProvider provider, Flood node, CancellationToken _)
        {
            node.ThrowIfSequenceIds($"The recurring job '{name}'");
            var (startedAt, logger) = (node.ScheduleTime, provider.GetRequiredService<ILogger<JobOccurrence>>());
            var runs = publisher.Runs = new JobRunRecorder(node, name, logger);
            var handler = new OccurrenceHandler(
                node, name, publisher.Schedule, options, runs, typeof(THandler),
                HandlerPipeline.Create<THandler, JobOccurrence>(provider, flood, name, name));
            Task<GroupConsumer>? joining = null;
            var stopMember = await ConsumerGroupStarter.StartAsync(
                cancellation => joining = handler.JoinAsync(cancellation), $"{topic}/{name}",
                provider.GetRequiredService<ILogger<GroupConsumer>>()).ConfigureAwait(false);
            var stopTask = await ConsumerGroupStarter.StartSingletonAsync(
                JoinTaskAsync, topic, provider.GetRequiredService<ILogger<SingletonTask>>()).ConfigureAwait(false);
            return deadline => Task.WhenAll(stopTask(deadline), stopMember(deadline));

            // Each job has its own task, so only an instance that has the job can be the one that publishes it.
            async Task<SingletonTask> JoinTaskAsync(CancellationToken cancellation)
            {
                var member = (await joining!.WaitAsync(cancellation).ConfigureAwait(false)).Runner;
                await publisher.LogScheduleAsync(node, logger).ConfigureAwait(false);
                return await node.RunSingletonAsync(
                    topic, run => publisher.RunAsync(member, startedAt, logger, run.Cancellation),
                    new SingletonOptions { Quorum = options.Quorum }, cancellation).ConfigureAwait(false);
            }
        }
    }

    private static void ThrowIfInvalid(IServiceCollection services, string name, string flood)
    {
        JobName.ThrowIfInvalid(name, "recurring job");
        if (services.Any(service => !service.IsKeyedService
            && service.ImplementationInstance is OccurrencePublisher job && (job.Name, job.FloodName) == (name, flood)))
            throw new ArgumentException(
                $"The recurring job '{name}' is added twice. Give each job its own name.", nameof(name));
    }
}
