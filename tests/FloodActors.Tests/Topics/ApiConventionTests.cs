using System.Reflection;
using FloodActors.Tests.Actors;

namespace FloodActors.Tests.Topics;

/// <summary>Conventions and conveniences of the public API.</summary>
public sealed class ApiConventionTests
{
    [Theory]
    [InlineData(typeof(Flood)), InlineData(typeof(FloodTopic<>))]
    public void Methods_that_return_a_task_have_the_Async_suffix(Type type)
    {
        var listed = type.GetMethods(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly)
            .Where(method => !method.IsSpecialName && typeof(Task).IsAssignableFrom(method.ReturnType))
            .Select(method => method.Name).Distinct().ToList();
        Assert.Contains("AppendAsync", listed);
        Assert.Contains("SubscribeAsync", listed);
        Assert.All(listed, name => Assert.EndsWith("Async", name, StringComparison.Ordinal));
    }

    [Fact]
    public async Task OrThrow_throws_when_the_append_is_rejected()
    {
        await using var node = TestNode.Start("node");
        var large = new byte[node.Flood.Settings.MaxMessageSize + 1];
        var thrown = await Assert.ThrowsAsync<FloodRejectedException>(() => node.Flood.AppendAsync(large).OrThrow());
        Assert.Equal(RejectReason.TooLarge, thrown.Rejection.Reason);
        Assert.True((await node.Flood.AppendAsync("small").OrThrow()).IsNew);
    }
}
