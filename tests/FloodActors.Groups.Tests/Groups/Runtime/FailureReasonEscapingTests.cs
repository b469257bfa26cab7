namespace FloodActors.Groups.Tests;

/// <summary>Tests how a handler's failure appears in the log and in the group's problems.</summary>
[Trait("Tier", "Integration")]
public sealed class FailureReasonEscapingTests : InFolder
{
    [Fact]
    public async Task Failure_reason_is_escaped_in_the_log()
    {
        await using var node = new DurableNode("one", Folder).Start();
        using var log = Akka.Actor.Inbox.Create(node.System);
        node.System.EventStream.SetLogLevel(Akka.Event.LogLevel.ErrorLevel);
        node.System.EventStream.Subscribe(log.Receiver, typeof(Akka.Event.Error));
        await using var consumer = await node.Orders.ConsumeAsync(
            "send", _ => throw new DeadLetterException("a\r\n\e[2J"));

        await node.Orders.PublishAsync(new Order(1, ""));

        var line = (Akka.Event.Error)await log.ReceiveAsync(Eventually.DefaultTimeout);
        Assert.EndsWith(@"a\u000D\u000A\u001B[2J", $"{line.Message}");
        Assert.Contains(@"DeadLetterException: a\u000D\u000A\u001B[2J", $"{line.Cause}");
        Assert.DoesNotContain('\e', $"{line}");
    }

    [Fact]
    public async Task Failure_reason_is_escaped_in_the_problems()
    {
        await using var node = new DurableNode("one", Folder).Start();
        await using var consumer = await node.Orders.ConsumeAsync("send", _ => throw new IOException("a\r\n\e[2J"));

        for (var number = 0; number < 200; number++) await node.Orders.PublishAsync(new Order(number, ""));

        await Eventually.Holds(() => !consumer.Status.IsHealthy, "the member reports the failures");
        Assert.Contains(@"a\u000D\u000A\u001B[2J", string.Concat(consumer.Status.Problems));
    }

    [Fact]
    public async Task Logged_exception_with_several_lines_keeps_its_type()
    {
        await using var node = new DurableNode("one", Folder).Start();
        using var log = Akka.Actor.Inbox.Create(node.System);
        node.System.EventStream.SetLogLevel(Akka.Event.LogLevel.ErrorLevel);
        node.System.EventStream.Subscribe(log.Receiver, typeof(Akka.Event.Error));
        await using var consumer = await node.Orders.ConsumeAsync("send", _ => throw new DeadLetterException("a\nb"));

        await node.Orders.PublishAsync(new Order(1, ""));

        var line = (Akka.Event.Error)await log.ReceiveAsync(Eventually.DefaultTimeout);
        Assert.IsType<DeadLetterException>(line.Cause);
    }
}
