using FloodActors.Storage;

namespace FloodActors.Tests.Subscriptions;

/// <summary>Tests what the operations of a dead-letter queue ask of its store.</summary>
public sealed class DeadLetterOperationTests
{
    [Fact]
    public async Task Discard_that_is_cancelled_while_it_reads_the_queue_discards_nothing()
    {
        using var cancellation = new CancellationTokenSource();
        var queue = new ObservedQueue(_ => cancellation.Cancel());

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => queue.DiscardAsync(null, cancellation.Token));
        Assert.False(queue.IsChanged);
        await queue.DiscardAsync();
        Assert.True(queue.IsChanged);
    }

    [Fact]
    public async Task Count_and_list_do_not_read_the_reasons_of_the_whole_queue()
    {
        var details = new List<DeadLetterDetail>();
        var queue = new ObservedQueue(details.Add);

        await queue.CountAsync();
        await queue.ListAsync(1);

        Assert.Equal([DeadLetterDetail.Identity, DeadLetterDetail.Metadata], details);
    }

    private sealed class ObservedQueue(Action<DeadLetterDetail> onRead) : DeadLetterQueue
    {
        public bool IsChanged { get; private set; }

        protected override DeadLetterRows Rows => throw new InvalidOperationException("The queue has no rows.");

        public override Task<IReadOnlyList<DeadLetterSummary>> SummarizeAsync(
            MessageId? message, DeadLetterDetail detail)
        {
            onRead(detail);
            return Task.FromResult<IReadOnlyList<DeadLetterSummary>>([new(default, "", 1, default, default, 0)]);
        }

        protected override Task ApplyAsync(IReadOnlySet<MessageId>? ids, DeadLetterCause change) =>
            Task.FromResult(IsChanged = true);
    }
}
