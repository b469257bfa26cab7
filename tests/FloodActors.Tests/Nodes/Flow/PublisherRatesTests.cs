using FloodActors.Nodes;

namespace FloodActors.Tests.Nodes;

public sealed class PublisherRatesTests
{
    private const long BulkCost = 100_000_000;

    [Theory, InlineData(2), InlineData(65), InlineData(4097)]
    public void Publishers_count_separately_whatever_their_route_numbers_until_one_stops(int otherRoute)
    {
        var rates = new PublisherRates();
        rates.Add(route: 1, BulkCost, now: 0);
        rates.Add(otherRoute, BulkCost, now: 0);
        rates.Update();
        Assert.Equal(2, rates.Shares);

        rates.Add(route: 1, BulkCost, now: 60_000);
        rates.Update();

        Assert.Equal(1, rates.Shares);
        Assert.False(rates.IsAmongHighest(otherRoute));
    }

    [Theory, InlineData(false, false), InlineData(true, true)]
    public void Silent_publisher_counts_only_until_the_overload_ends(bool hadTwo, bool hasSeveral)
    {
        var rates = new PublisherRates();
        rates.Add(route: 1, BulkCost, now: 0);
        if (hadTwo) rates.Add(route: 2, BulkCost, now: 0);
        rates.Update();
        rates.Add(route: 1, BulkCost, now: 60_000);

        rates.Update(isOverloaded: true);
        Assert.Equal((hasSeveral, 1), (rates.HasSeveralPublishers, rates.Shares));

        rates.Update(isOverloaded: false);
        Assert.False(rates.HasSeveralPublishers);
    }
}
