using Xunit.Abstractions;

namespace FloodActors.Simulation.Tests;

/// <summary>Sends queries through a relay whose next link is narrow. Times are in milliseconds.</summary>
[Trait("Tier", "Integration")]
public sealed class RelayDeadlineTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(0.8, false, 3), InlineData(1.3, false, 3), InlineData(10, false, 3)]
    [InlineData(0.8, true, 3), InlineData(1.3, true, 3), InlineData(10, true, 3)]
    [InlineData(0.8, false, 5), InlineData(1.3, false, 5), InlineData(10, false, 5)]
    public void Relay_completes_queries_at_the_capacity_of_its_link(double load, bool hasLargeAnswers, int nodes)
    {
        var queries = new RelayedQueries(capacityPerSecond: 20, hasLargeAnswers, nodes);
        var sent = queries.Schedule(load * 20, seconds: 30, timeoutMs: 3000);

        queries.Run();

        // The acknowledgements of all repeated questions share the link with the answers.
        if (load > 1) Assert.InRange(ShareOf(sent, 20), hasLargeAnswers ? 0.8 : 0.9, 1);
        else Assert.Equal((true, 0), (sent.TrueForAll(one => one.IsInTime), queries.Dropped));
    }

    /// <summary>The link sends a window within the timeout, so only the messages that are retried are late.</summary>
    [Theory, InlineData(1.3, false, 1000), InlineData(10, true, 3000)]
    public void Relay_with_a_full_queue_completes_queries_at_capacity(double load, bool hasLargeAnswers, int timeoutMs)
    {
        var queries = new RelayedQueries(capacityPerSecond: 100, hasLargeAnswers);
        var sent = queries.Schedule(load * 100, seconds: 30, timeoutMs);

        queries.Run();

        Assert.InRange(ShareOf(sent, 100), 0.8, 1);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Burst_that_fits_its_timeout_is_answered(bool followsOverload)
    {
        var queries = new RelayedQueries(capacityPerSecond: 20, hasLargeAnswers: true);
        if (followsOverload) queries.Schedule(200, seconds: 1, timeoutMs: 3000);
        var burst = queries.Schedule(500, seconds: 0.1, timeoutMs: 3000, from: 10_000);

        queries.Run();

        Assert.All(burst, one => Assert.True(one.IsInTime));
    }

    [Fact]
    public void Impatient_caller_fails_no_patient_one()
    {
        var queries = new RelayedQueries(capacityPerSecond: 20, hasLargeAnswers: false);
        var patient = queries.Schedule(400, seconds: 0.1, timeoutMs: 3000);
        queries.Schedule(20, seconds: 3, timeoutMs: 100);

        queries.Run();

        Assert.All(patient, one => Assert.True(one.IsInTime));
    }

    private double ShareOf(List<RelayedQueries.Query> sent, int capacityPerSecond)
    {
        var share = sent.Count(one => one is { IsInTime: true, AnsweredAt: >= 20_000 and < 30_000 })
            / (10.0 * capacityPerSecond);
        output.WriteLine($"{share:P0} of the capacity");
        return share;
    }
}
