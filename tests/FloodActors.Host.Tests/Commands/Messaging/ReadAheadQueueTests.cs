using FloodActors.AspNetCore.Input;
using FloodActors.Host.Commands;

namespace FloodActors.Host.Tests.Messaging;

public sealed class ReadAheadQueueTests
{
    [Theory]
    [InlineData(64, 6500, 10_000), InlineData(256, 30_000, 8900)]
    public void Read_ahead_covers_all_lines_that_fit_into_the_configured_log(long mebibytes, int lineBytes, int lines)
    {
        var (queue, line) = (new ReadAheadQueue(), new OutgoingMessage { Json = new byte[lineBytes] });
        Assert.True(queue.SizeFor(mebibytes << 20) >= lines * ReadAheadQueue.SizeOf(line));
        var count = 0;
        for (; !queue.IsFull; count++) queue.Add(line);
        Assert.InRange(count, lines, lines + 100);
    }

    [Fact]
    public void Largest_valid_log_is_not_enlarged() => Assert.Equal(1L << 40, new ReadAheadQueue().SizeFor(1L << 40));

    [Theory]
    [InlineData(1, 10_000, 10_000), InlineData(1 << 19, 128, 2), InlineData(4 << 20, 16, 1)]
    public async Task Read_ahead_is_bounded_in_lines_and_in_bytes(int lineBytes, int firstLines, int laterLines)
    {
        var (queue, line) = (new ReadAheadQueue(), new OutgoingMessage { Json = new byte[lineBytes] });
        Assert.Equal(firstLines, Fill());
        var adding = Task.Run(() => queue.Add(line));
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(TestTimeouts.Seconds));
        for (var count = 0; count <= firstLines; count++) await queue.ReadAsync(timeout.Token);
        await adding;
        Assert.Equal(laterLines, Fill());

        int Fill()
        {
            var count = 0;
            for (; !queue.IsFull; count++) queue.Add(line);
            return count;
        }
    }
}
