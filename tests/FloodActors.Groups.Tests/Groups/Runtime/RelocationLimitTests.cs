using Akka.Actor;
using Akka.Event;

namespace FloodActors.Groups.Tests;

/// <summary>Tests the warnings about postponed jobs that may expire, because they cannot be moved.</summary>
[Trait("Tier", "Integration")]
public sealed class RelocationLimitTests : InFolder
{
    private static readonly TimeSpan KeepFor = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Warning_names_the_setting_that_keeps_a_job_from_being_relocated()
    {
        // Both cases run at once, because each waits for three quarters of keep-for.
        await using var smallMessages = new DurableNode("small-messages", Folder)
        {
            KeepFor = KeepFor, KeepUnhandled = TimeSpan.FromDays(30), MaxMessageSize = 2 << 20,
        }.Start();
        await using var smallLog = new DurableNode("small-log", Folder)
        {
            KeepFor = KeepFor, KeepUnhandled = TimeSpan.FromDays(30), KeepBytes = 8 << 20,
        }.Start();
        var warnings = await Task.WhenAll(WarningForLargeJobAsync(smallMessages), WarningForLargeJobAsync(smallLog));

        Assert.Contains("flood.max-message-size", warnings[0]);
        Assert.Contains("Raise flood.store.keep-bytes", warnings[1]);
    }

    private static async Task<string> WarningForLargeJobAsync(DurableNode node)
    {
        using var log = Inbox.Create(node.System);
        node.System.EventStream.SetLogLevel(LogLevel.WarningLevel);
        node.System.EventStream.Subscribe(log.Receiver, typeof(Warning));
        await using var consumer = await node.Orders.ConsumeAsync(
            "send", _ => throw new RetryAfterException(TimeSpan.FromDays(90)) { CountsAsAttempt = false });
        // The job is too large for a mirror.
        await node.Orders.PublishAsync(new Order(1, new string('x', 1_800_000)));
        while (true)
        {
            var text = $"{((Warning)await log.ReceiveAsync(Eventually.DefaultTimeout)).Message}";
            if (text.Contains("keep-unhandled", StringComparison.Ordinal)) return text;
        }
    }
}
