namespace FloodActors.Tests.Api;

/// <summary>CONTRIBUTING.md shows this test as a model.</summary>
public sealed class DeliveryTests
{
    [Fact]
    public async Task Message_that_is_appended_before_the_link_exists_reaches_the_peer()
    {
        await using var a = TestNode.Start("a");
        await using var b = TestNode.Start("b");
        await a.Flood.AppendAsync("hello");

        await b.Flood.ConnectAsync(a.Address);

        await Eventually.Holds(() => b.Received.Count > 0, "b has received a message");
        Assert.Equal(["hello"], b.Received);
    }
}
