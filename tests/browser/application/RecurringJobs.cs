using FloodActors;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;

/// <summary>The jobs of recurring.test.mjs. No occurrence of the first two is due while a test runs.</summary>
internal sealed class RecurringJobs : IFloodHandler<JobOccurrence>
{
    private static int s_exports;

    public static void AddTo(IServiceCollection services) => services
        .AddFloodRecurringJob<RecurringJobs>("export", "0 0 29 2 *", new() { TimeZone = "Europe/Berlin" })
        .AddFloodRecurringJob<RecurringJobs>("report", "30 2 29 2 *")
        .AddFloodRecurringJob<RecurringJobs>("poller", "*/2 * * * * *")
        .AddFloodRecurringJob<RecurringJobs>("wipe", "0 3 29 2 *");

    public Task HandleAsync(MessageContext<JobOccurrence> context) =>
        context.Value.Job == "export" && Interlocked.Increment(ref s_exports) == 1
            ? throw new DeadLetterException("The <b>bucket</b> does not exist.") : Task.CompletedTask;
}
