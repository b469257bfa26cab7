using System.Collections.Concurrent;
using FloodActors;
using FloodActors.Hosting;

namespace JobService;

public sealed record Job(int Id);

/// <summary>The receipt is the id of the job's message, so a redelivered job has the same result.</summary>
public sealed record JobResult(int JobId, string Receipt);

/// <summary>The results that this instance has seen, by receipt. A real service would use a database.</summary>
public sealed class ResultTable : ConcurrentDictionary<string, JobResult>;

/// <summary>Runs on one instance for each job.</summary>
public sealed class JobHandler(IFloodPublisher publisher) : IFloodHandler<Job>
{
    public async Task HandleAsync(MessageContext<Job> context)
    {
        Console.WriteLine($"Running job {context.Value.Id}");
        await publisher.PublishAsync("results", new JobResult(context.Value.Id, $"{context.Message.Id}"));
    }
}

/// <summary>Runs on every instance for each result.</summary>
public sealed class ResultHandler(ResultTable results) : IFloodHandler<JobResult>
{
    public Task HandleAsync(MessageContext<JobResult> context)
    {
        results[context.Value.Receipt] = context.Value;
        return Task.CompletedTask;
    }
}
