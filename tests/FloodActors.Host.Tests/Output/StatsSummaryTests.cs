using System.Text.Json;
using FloodActors.Host.Output;
using FloodActors.Host.Terminal;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Tests.Output;

public sealed class StatsSummaryTests
{
    [Fact]
    public void Stats_table_contains_every_counter_once()
    {
        var shown = StatsJson.NumbersIn(StatsJson.Of(new FloodStats())).Select(stat => stat.Name).ToList();
        Assert.Equal(shown.Count, shown.Distinct().Count());
        foreach (var counter in CounterInfo.All)
            Assert.Contains(JsonNamingPolicy.CamelCase.ConvertName(counter.Name), shown);
        foreach (var name in new[] { "unsuitableForPeer", "invalidFromPeer", "givenUp", "listenerFailures", "seen" })
            Assert.Contains(name, shown);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Stats_command_prints_a_summary_on_a_terminal_and_all_counters_in_a_pipe(bool isTerminal)
    {
        using var stream = new MemoryStream();
        using (var sink = new BufferedLineWriter(stream))
            new TextOutput(sink, new TerminalCapabilities(isTerminal, false, false, false), () => 80)
                .Stats(new FloodStats { Delivered = 12 });
        var text = System.Text.Encoding.UTF8.GetString(stream.ToArray());
        Assert.Matches(isTerminal ? @"received\W+12\b" : @"delivered\W+12\b", text);
        Assert.Equal(isTerminal, !text.Contains("grafts", StringComparison.Ordinal));
    }
}
