using FloodActors;
using FloodActors.Hosting;
using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;

internal sealed record Export(string Customer);

/// <summary>The jobs of jobs.test.mjs. The customer decides whether an export hangs, fails or succeeds.</summary>
internal sealed class Exports : IFloodHandler<Export>, IFloodHandler<JobOccurrence>
{
    /// <summary>Npgsql formats an error like this, with the line ending of Windows.</summary>
    private const string DatabaseError = "23505: duplicate key value violates unique constraint \"PK_Exports\"\r\n\r\n"
        + "DETAIL: Key (\"Id\")=(<b>7</b>) already exists.";

    private static readonly RetryBackoff Hourly =
        new() { Initial = TimeSpan.FromHours(1), Max = TimeSpan.FromHours(1) };

    public static void AddTo(IServiceCollection services) => services
        .AddFloodJob<Export, Exports>("export", options => options with { Backoff = Hourly, PauseAfterFailures = null })
        .AddFloodRecurringJob<Exports>("nightly", "0 0 29 2 *");

    public static async Task StartAsync(IServiceProvider services, Flood flood)
    {
        var jobs = services.GetRequiredService<IFloodJobs>();
        foreach (var customer in (string[])["fine", "hanging", "failing", "rejected"])
            await jobs.EnqueueAsync(new Export(customer));
        await jobs.ScheduleAsync(new Export("later"), DateTimeOffset.UtcNow.AddDays(1));
        // The event has two groups. The failures of one pause it, so that its problem quotes the error.
        var orders = flood.Topic<int[]>("orders");
        await orders.ConsumeAsync("shipping", _ => Task.CompletedTask);
        await orders.ConsumeAsync(
            "billing", _ => throw new InvalidOperationException(DatabaseError),
            new ConsumerOptions<int[]> { Backoff = Hourly, PauseAfterFailures = 1 });
        await orders.PublishAsync([4711]);
    }

    public Task HandleAsync(MessageContext<Export> context) => context.Value.Customer switch
    {
        "hanging" => Task.Delay(Timeout.Infinite, context.Cancellation),
        "failing" => throw new InvalidOperationException(DatabaseError),
        "rejected" => throw new DeadLetterException(DatabaseError),
        _ => Task.CompletedTask,
    };

    public Task HandleAsync(MessageContext<JobOccurrence> context) => throw new DeadLetterException(DatabaseError);
}
