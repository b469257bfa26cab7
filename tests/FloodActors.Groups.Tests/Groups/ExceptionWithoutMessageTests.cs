using System.Collections.Concurrent;

namespace FloodActors.Groups.Tests;

/// <summary>An exception can override its message with a value that is null, such as a response's field.</summary>
public sealed class ExceptionWithoutMessageTests : InFolder
{
    [Theory]
    [InlineData(true, true), InlineData(true, false), InlineData(false, true), InlineData(false, false)]
    public async Task Message_becomes_a_dead_letter_and_the_next_one_is_handled(bool isGroup, bool isInner)
    {
        await using var node = new DurableNode("one", Folder).Start();
        var handled = new ConcurrentQueue<int>();
        await using var group = isGroup
            ? await node.Orders.ConsumeAsync("billing", HandleAsync, new() { MaxAttempts = 2 }) : null;
        await using var subscription = isGroup
            ? null : await node.Orders.SubscribeAsync(HandleAsync, new() { DurableName = "billing", MaxAttempts = 2 });
        var deadLetters = group?.DeadLetters ?? subscription!.DeadLetters;

        await node.Orders.PublishAsync(new Order(1, ""));
        await node.Orders.PublishAsync(new Order(2, ""));

        await Eventually.HoldsAsync(
            async () => await deadLetters.CountAsync() == 1 && handled.Contains(2), "both orders are finished");

        Task HandleAsync(MessageContext<Order> order)
        {
            Exception cause = new NullMessageException(new IOException("No route."));
            if (order.Value.Number == 1) throw isInner ? new IOException("Failed.", new NullMessageException()) : cause;
            handled.Enqueue(order.Value.Number);
            return Task.CompletedTask;
        }
    }
}

internal sealed class NullMessageException(Exception? cause = null) : Exception(null, cause)
{
    public override string Message => null!;
}
