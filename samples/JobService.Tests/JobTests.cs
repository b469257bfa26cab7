using System.Net.Http.Json;
using FloodActors;
using FloodActors.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Xunit;

namespace JobService.Tests;

public sealed class JobTests
{
    [Theory]
    [InlineData(1), InlineData(2)]
    public async Task Posted_job_has_one_result(int id)
    {
        await using var app = new WebApplicationFactory<Program>()
            .WithWebHostBuilder(web => web.UseSetting("Flood:Isolated", "true"));
        using var client = app.CreateClient();
        await client.PostAsJsonAsync("/jobs", new Job(id));
        await app.Services.WhenFloodIdleAsync();

        var results = await client.GetFromJsonAsync<JobResult[]>("/results");
        Assert.Equal(id, Assert.Single(results!).JobId);
    }

    [Fact]
    public Task Applications_that_run_in_parallel_see_only_their_own_jobs() =>
        Task.WhenAll(Enumerable.Range(10, 4).Select(id => Task.Run(() => Posted_job_has_one_result(id))));

    [Fact]
    public async Task Redelivered_job_has_the_same_result()
    {
        var publisher = new RecordingPublisher();
        var context = TestMessageContext.Create("jobs", new Job(17));
        await new JobHandler(publisher).HandleAsync(context);
        await new JobHandler(publisher).HandleAsync(context with { Attempt = 2 });

        var expected = new JobResult(17, $"{context.Message.Id}");
        Assert.Equal([expected, expected], publisher.Values);
    }

    private sealed class RecordingPublisher : IFloodPublisher
    {
        public List<object?> Values { get; } = [];

        public Task<MessageId> PublishAsync<T>(
            string topic, T value, PublishOptions? options = null, CancellationToken cancellation = default)
        {
            Values.Add(value);
            return Task.FromResult(default(MessageId));
        }
    }
}
