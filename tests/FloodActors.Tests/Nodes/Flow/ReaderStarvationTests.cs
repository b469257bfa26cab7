using FloodActors.Nodes;

namespace FloodActors.Tests.Nodes;

/// <summary>Classifies a reader that usually reads 4 MiB a second, with the default <c>max-lag</c> of 32 MiB.</summary>
public sealed class ReaderStarvationTests
{
    private readonly ReaderStarvation _reader = new();
    private long _seconds;

    [Theory]
    [InlineData(0, 1, 32, StarvationState.None)]
    [InlineData(1, 7, 32, StarvationState.Starved)]
    [InlineData(8, 9, 32, StarvationState.AtRisk)]
    [InlineData(15, 15, 32, StarvationState.Starved)]
    [InlineData(17, 17, 32, StarvationState.AtRisk)]
    [InlineData(1, 99, 400, StarvationState.Starved)]
    [InlineData(1, 101, 400, StarvationState.AtRisk)]
    internal void Size_growth_and_room_decide_the_state(int firstMiB, int nextMiB, int roomMiB, StarvationState state)
    {
        ClassifyNextSecond(firstMiB, roomMiB);

        Assert.Equal(state, ClassifyNextSecond(nextMiB, roomMiB));
    }

    [Theory, InlineData(9, StarvationState.AtRisk), InlineData(7, StarvationState.Starved)]
    internal void Risk_ends_when_the_backlog_shrinks_and_not_when_it_stops_growing(int lastMiB, StarvationState state)
    {
        ClassifyNextSecond(backlogMiB: 7);

        for (var i = 0; i < 10; i++) ClassifyNextSecond(backlogMiB: 9);

        Assert.Equal(state, ClassifyNextSecond(lastMiB));
    }

    [Theory, InlineData(0, StarvationState.AtRisk), InlineData(60, StarvationState.Starved)]
    internal void Growth_of_an_earlier_backlog_expires_while_the_reader_is_idle(int seconds, StarvationState state)
    {
        ClassifyNextSecond(backlogMiB: 1);
        ClassifyNextSecond(backlogMiB: 7);
        for (var i = 0; i < seconds; i++) ClassifyNextSecond(backlogMiB: 0);

        ClassifyNextSecond(backlogMiB: 9);

        Assert.Equal(state, ClassifyNextSecond(backlogMiB: 9));
    }

    [Theory, InlineData(12, StarvationState.AtRisk), InlineData(13, StarvationState.None)]
    internal void Reader_that_keeps_up_with_the_floor_is_not_starved(int readMiB, StarvationState state)
    {
        ClassifyNextSecond(backlogMiB: 8, readMiB: readMiB);

        Assert.Equal(state, ClassifyNextSecond(backlogMiB: 17, readMiB: readMiB));
    }

    private StarvationState ClassifyNextSecond(long backlogMiB, long roomMiB = 32, long readMiB = 4)
    {
        _seconds++;
        var sample = new ReaderSample(_seconds * 1000, Position: _seconds, _seconds * (readMiB << 20), backlogMiB << 20)
        {
            Lag = backlogMiB << 20, StorableBytes = (roomMiB << 20) / 4,
        };
        return _reader.Classify(sample, weight: 1, new FlowThresholds(MaxLag: 32 << 20));
    }
}
