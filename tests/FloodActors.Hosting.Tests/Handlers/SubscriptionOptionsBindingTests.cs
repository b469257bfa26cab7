using Akka.Actor;
using Microsoft.Extensions.Configuration;

namespace FloodActors.Hosting.Tests;

/// <summary>Binds the options of subscriptions and consumer groups from a configuration section.</summary>
public sealed class SubscriptionOptionsBindingTests
{
    [Fact]
    public async Task Options_with_only_a_start_position_start_a_subscription()
    {
        var options = Bind<SubscriptionOptions>("Start", "Oldest");
        Assert.Equal(StartPosition.Oldest, options.Start);
        var system = ActorSystem.Create("binding");
        try
        {
            await using var subscription =
                await Flood.Get(system).SubscribeAsync<string>("orders", _ => Task.CompletedTask, options);
            Assert.Null(subscription.DurableName);
        }
        finally
        {
            await system.Terminate();
        }
    }

    [Fact]
    public void Binding_a_backoff_leaves_the_default_backoff_unchanged()
    {
        RetryBackoff[] bound =
        [
            Bind<SubscriptionOptions>("Backoff:Initial", "00:00:07").Backoff,
            Bind<ConsumerOptions<string>>("Backoff:Initial", "00:00:07").Backoff,
            Bind<SingletonOptions>("Backoff:Initial", "00:00:07").Backoff,
        ];
        Assert.All(bound, backoff => Assert.Equal(TimeSpan.FromSeconds(7), backoff.Initial));
        Assert.Equal(TimeSpan.FromMilliseconds(100), RetryBackoff.Default.Initial);
    }

    private static T Bind<T>(string key, string value) =>
        new ConfigurationBuilder().AddInMemoryCollection([new(key, value)]).Build().Get<T>()!;
}
