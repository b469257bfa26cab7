namespace FloodActors.Tests.Topics;

public sealed class AppendPacingTests
{
    [Fact]
    public async Task Pause_delays_every_awaited_append_except_keyed_values_reserved_topics_and_rejections()
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Get(local.System);
        var topic = flood.Topic<int>("t");
        using var cancellation = new CancellationTokenSource();
        flood.PacedGate.CloseFor(3_600_000);

        Task<AppendResult>[] paced =
        [
            flood.AppendAsync("plain"), flood.AppendAsync("token", cancellation.Token), topic.AppendAsync(1),
            topic.AppendAsync(2, new AppendOptions { Idempotent = true }),
        ];
        Assert.Null(topic.Append(3));
        await topic.AppendAsync(4, "key").OrThrow().Soon();
        await topic.RemoveAsync("key").OrThrow().Soon();
        await flood.Topic<int>("$flood.future").AppendAsync(5).OrThrow().Soon();
        Assert.True(topic.AppendAsync(6, DurabilityLevel.OnDisk).IsCompletedSuccessfully); // there is no store
        Assert.DoesNotContain(paced, append => append.IsCompleted);

        flood.PacedGate.CloseFor(0);
        Assert.All(await Task.WhenAll(paced).Soon(), result => Assert.IsType<Appended>(result));
    }
}
