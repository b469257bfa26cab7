using System.Diagnostics;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace FloodActors.EntityFrameworkCore.Tests;

/// <summary>Each row becomes the message that a direct publish would have sent, in order, or is reported.</summary>
public class MessageTests : OutboxTest
{
    [Fact]
    public async Task Each_handler_gets_only_its_event_type()
    {
        var shop = await Build(configure: services => services
            .AddSingleton<Recorder<Paid>>().AddFloodConsumer<Recorder<Paid>, Paid>("orders", "billing")
            .AddSingleton<Recorder<Shipped>>().AddFloodConsumer<Recorder<Shipped>, Shipped>("orders", "billing"))
            .StartAsync();
        await shop.InScopeAsync(async (db, outbox) =>
        {
            for (var i = 0; i < 20; i++) await outbox.PublishAsync("orders", new Paid(1));
            for (var i = 0; i < 5; i++) await outbox.PublishAsync<OrderEvent>("orders", new Shipped(1));
            await db.SaveChangesAsync();
        });
        await shop.WhenIdleAsync();
        Assert.Equal((20, 5), (shop.Recorded<Paid>().Calls.Count, shop.Recorded<Shipped>().Calls.Count));
    }

    [Fact]
    public async Task Message_has_the_codec_body_headers_and_trace_of_a_direct_publish()
    {
        var shop = await Build(["Trace=on"], services => services
            .AddSingleton(FloodCodec.Json<Order>(System.Text.Json.JsonSerializerOptions.Web))).StartAsync();
        var options = new PublishOptions { Headers = new Dictionary<string, string> { ["a"] = new('x', 2000) } };
        await CompareAsync(new Order(1));
        await CompareAsync(new Paid(1));
        await CompareAsync("text ");
        await CompareAsync<byte[]>([1, 2]);

        async Task CompareAsync<T>(T value)
        {
            var (topic, recorder, id) = (shop.Flood.Topic<T>(typeof(T).Name), new Recorder<T>(), default(MessageId));
            await using var subscription = await topic.SubscribeAsync(recorder.HandleAsync);
            using var request = new Activity("request").Start();
            await topic.PublishAsync(value, options);
            await shop.InScopeAsync(async (db, outbox) =>
            {
                id = await outbox.PublishAsync(topic.Name, value, options);
                await db.SaveChangesAsync();
            });
            await shop.WhenIdleAsync();
            var (direct, relayed) = (recorder.Calls.First().Message, recorder.Calls.Last().Message);
            Assert.Equal((id, direct.Codec, request.TraceId), (relayed.Id, relayed.Codec, relayed.Trace?.TraceId));
            Assert.Equal(direct.Body.ToArray(), relayed.Body.ToArray());
            Assert.Equal(options.Headers, relayed.Headers);
        }
    }

    [Theory]
    [InlineData(2500, 0, 100_000), InlineData(60, 50_000, 100_000), InlineData(300, 0, 4)]
    public async Task Order_holds_across_batches_and_with_a_full_append_queue(int count, int size, int queue)
    {
        var shop = await Build([$"AppendQueue={queue}"]).StartAsync();
        string[] notes = [.. Numbers(count).Select(note => note.PadLeft(size, 'x'))];
        foreach (var transaction in notes.Chunk(count / 2)) await shop.CommitAsync(transaction);
        await shop.ExpectAsync(notes);
    }

    [Fact]
    public async Task Rate_limit_delays_rows_and_only_a_refusal_of_the_value_rejects_one()
    {
        var limits = new FloodLimits { PerOriginAndSecond = 20, MaxSize = 10 };
        var shop = await Build(configure: services => services.Configure<FloodHostingOptions>(
            options => options.Configure = settings => settings with { Validator = limits })).StartAsync();
        await shop.CommitAsync(["more than ten bytes", .. Numbers(50)]);
        await shop.WhenIdleAsync();
        Assert.Equal(Numbers(50).Order(), shop.Notes.Order());
        Assert.Single(await RowsAsync(), row => row.Error is not null);
    }

    [Fact]
    public async Task Row_that_commits_late_with_a_lower_id_is_published()
    {
        var shop = await Build().StartAsync();
        await shop.CommitAsync("first", "second");
        await WaitUntilEmptyAsync();
        await shop.InScopeAsync(async (db, outbox) =>
        {
            await using var transaction = await db.Database.BeginTransactionAsync();
            await outbox.PublishAsync("notes", "late");
            await db.SaveChangesAsync();
            await db.Outbox.ExecuteUpdateAsync(set => set.SetProperty(row => row.Id, 1));
            await transaction.CommitAsync();
        });
        await shop.ExpectAsync("first", "second", "late");
    }

    [Fact]
    public Task Value_that_can_never_be_sent_is_refused_and_adds_no_row() =>
        Build(["MaxMessageSize=4096", "Topics:0=ticks: store = off"]).InScopeAsync(async (db, outbox) =>
        {
            await RejectsAsync(RejectReason.TooLarge, outbox.PublishAsync("notes", new string('x', 4096)));
            await RejectsAsync(RejectReason.NotSerializable, outbox.PublishAsync("notes", double.NaN));
            await RejectsAsync(RejectReason.NoStore, outbox.PublishAsync("ticks", 1));
            await Assert.ThrowsAsync<InvalidOperationException>(() => outbox.PublishAsync("notes.*", 1));
            await Assert.ThrowsAsync<ArgumentException>(
                () => outbox.PublishAsync("notes", 1, new() { Durability = DurabilityLevel.OnDisk }));
            Assert.Empty(db.Outbox.Local);

            static async Task RejectsAsync(RejectReason reason, Task publish) => Assert.Equal(
                reason, (await Assert.ThrowsAsync<FloodRejectedException>(() => publish)).Rejection.Reason);
        });

    [Fact]
    public async Task Rejected_rows_block_no_others_are_reported_and_are_sent_after_the_fix()
    {
        string[] large = [.. Numbers(300).Select(note => note.PadLeft(5000, 'x'))];
        var generous = Build();
        await generous.CommitAsync([.. large, "small"]);
        var strict = await Build(["MaxMessageSize=4096"]).StartAsync();
        await strict.ExpectAsync("small");
        var health = await strict.WaitForHealthAsync(HealthStatus.Degraded, "300 rejected rows");
        Assert.Equal(300L, health.Data["outbox-ShopDb-rejected"]);
        Assert.Single(strict.Log.With("keeps row"));
        await Eventually.HoldsAsync(async () => (await RowsAsync()).Count == 300, "the small row is deleted");
        Assert.All(await RowsAsync(), row => Assert.Contains("max-message-size", row.Error, StringComparison.Ordinal));
        await strict.DisposeAsync();
        await generous.StartAsync();
        await generous.ExpectAsync(large);
        await WaitUntilEmptyAsync();
    }

    [Theory]
    [InlineData("Header = x''"), InlineData("Header = x'01ff04'"), InlineData("Body = x'7b7d'"), InlineData("Kind = 9")]
    [InlineData("Header = substr(Header, 11)")]
    public async Task Damaged_row_is_kept(string damage)
    {
        var shop = Build();
        await shop.CommitAsync("damaged");
        var update = "UPDATE FloodOutbox SET " + damage;
        await using (var db = Open()) await db.Database.ExecuteSqlRawAsync(update);
        await shop.CommitAsync("whole");
        await shop.StartAsync();
        await shop.ExpectAsync("whole");
        Assert.Contains("damaged", (await RowsAsync())[0].Error, StringComparison.Ordinal);
    }
}
