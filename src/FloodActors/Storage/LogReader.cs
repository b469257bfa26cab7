using System.Runtime.CompilerServices;
using System.Text;

namespace FloodActors.Storage;

/// <summary>
/// Reads a range of a node's log in pages, up to the position at which the log ended when the read started.
/// </summary>
internal abstract class LogReader
{
    /// <summary>The initial number of positions to scan when searching for the newest messages.</summary>
    private const int FirstWindow = 1024;

    /// <summary>Many times the size of a stored row, because the row in which a page ends is read twice.</summary>
    private const int LargePageBytes = 4 << 20;

    public async IAsyncEnumerable<FloodMessage> ReadAsync(
        FloodRange range, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var (first, end) = await GetBoundsAsync(cancellation).ConfigureAwait(false);
        (first, end) = (Math.Max(first, range.From), Math.Min(end, range.Before));
        var messages = range.Last is { } last
            ? NewestAsync(range, last, first, end, cancellation) : ReadAsync(range, first, end, cancellation);
        await foreach (var message in messages.ConfigureAwait(false)) yield return message;
    }

    /// <summary>Reads the first page of a range, for some topics or for all. The page always advances.</summary>
    public async Task<LogRangePage> ReadPageAsync(long from, long before, HashSet<byte[]>? topics)
    {
        var query = new LogRangeQuery(from, before) { Topics = topics, MaxBytes = LargePageBytes };
        var page = await ReadAsync(query, CancellationToken.None).ConfigureAwait(false);
        return page with { Next = page.Next > from ? Math.Min(page.Next, before) : before };
    }

    /// <summary>Returns the first position and the position after the last message.</summary>
    public abstract ValueTask<(long First, long Next)> GetBoundsAsync(CancellationToken cancellation);

    /// <summary>
    /// Reads one page of the log. If no messages remain, the page's <see cref="LogRangePage.Next"/> position might not
    /// be greater than the start of the query.
    /// </summary>
    protected abstract ValueTask<LogRangePage> ReadAsync(LogRangeQuery query, CancellationToken cancellation);

    private async IAsyncEnumerable<FloodMessage> ReadAsync(
        FloodRange range, long from, long end, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var topic = range.Topic is null ? null : Encoding.UTF8.GetBytes(range.Topic);
        var (since, until) = (range.Since?.UtcTicks ?? 0, range.Until?.UtcTicks ?? long.MaxValue);
        while (from < end)
        {
            cancellation.ThrowIfCancellationRequested();
            var page = await ReadAsync(
                new LogRangeQuery(from, end) { SinceTicks = since, UntilTicks = until, Topic = topic }, cancellation)
                .ConfigureAwait(false);
            foreach (var message in page.Messages)
                if (range.Where?.Invoke(message) != false) yield return message;
            from = page.Next > from ? page.Next : end;
        }
    }

    /// <summary>Finds the newest matching messages by scanning backwards in exponentially growing windows.</summary>
    private async IAsyncEnumerable<FloodMessage> NewestAsync(
        FloodRange range, int maxCount, long first, long end, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var found = new Stack<Queue<FloodMessage>>();
        for (var (missing, window) = (maxCount, (long)FirstWindow); missing > 0 && first < end; window *= 4)
        {
            var from = Math.Max(first, end - window);
            var newest = new Queue<FloodMessage>();
            await foreach (var message in ReadAsync(range, from, end, cancellation).ConfigureAwait(false))
            {
                if (newest.Count == missing) newest.Dequeue();
                newest.Enqueue(message);
            }
            found.Push(newest);
            missing -= newest.Count;
            end = from;
        }
        foreach (var message in found.SelectMany(part => part)) yield return message;
    }
}
