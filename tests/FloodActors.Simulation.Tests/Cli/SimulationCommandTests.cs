using System.Text.Json;
using FloodActors.Simulation;

namespace FloodActors.Simulation.Tests;

public sealed class SimulationCommandTests
{
    private static (int Exit, string Output, string Error) Run(string line)
    {
        var (output, error) = (new StringWriter(), new StringWriter());
        return (SimulationCommand.Run(line.Split(' '), output, error), output.ToString(), error.ToString());
    }

    [Fact]
    public void Lossy_partitioned_run_prints_a_reproducible_json_report()
    {
        const string Line =
            "--nodes 30 --topology random:4 --messages 40 --loss 0.05 --partition 2:3:0.4 --crash 3:2:7 --seed 9 "
            + "--json";
        var (exit, text, _) = Run(Line);
        Assert.Equal(0, exit);
        var report = JsonDocument.Parse(text).RootElement;
        Assert.Equal(30, report.GetProperty("nodesWithAll").GetInt32());
        Assert.Equal(JsonValueKind.Null, report.GetProperty("broken").ValueKind);
        Assert.True(report.GetProperty("framesLost").GetInt64() > 0);
        Assert.Equal(report.GetProperty("trace").GetString(),
            JsonDocument.Parse(Run(Line).Output).RootElement.GetProperty("trace").GetString());
    }

    [Fact]
    public void Run_with_the_direct_option_prints_its_report_as_a_table()
    {
        var (exit, text, _) = Run("--nodes 1000 --messages 5 --direct");
        Assert.Equal(0, exit);
        Assert.Contains("duplicates per delivery   3.0", text);
    }

    [Fact]
    public void Report_includes_the_cost_and_latency_of_deliveries()
    {
        const string Line = "--nodes 12 --topology random:4 --messages 400 --interval 20 --jitter 1 --json";
        var routes = Report(Line).GetProperty("secondHalf");
        Assert.Equal(200 * 11, routes.GetProperty("deliveries").GetInt32());
        Assert.InRange(routes.GetProperty("payloadsPerDelivery").GetDouble(), 1, 1.1);
        Assert.InRange(routes.GetProperty("meanExtraHops").GetDouble(), 0, 1);
        Assert.InRange(routes.GetProperty("medianDelayMs").GetDouble(), 1, routes.GetProperty("delay99Ms").GetDouble());

        var flood = Report($"{Line} --redundancy all").GetProperty("whole");
        // Plain flooding sends a message at most 37 times (2E - N + 1, for E links and N nodes) for 11 deliveries.
        // Simultaneous sends from both ends of a link both count.
        Assert.InRange(flood.GetProperty("payloadsPerDelivery").GetDouble(), 3, 37.0 / 11);
        Assert.InRange(
            flood.GetProperty("longestDelayMs").GetDouble(), 1, routes.GetProperty("longestDelayMs").GetDouble() + 1);
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData("--blackhole 5:3:3")]
    [InlineData("--freeze 5:3:3")]
    [InlineData("--crash 5:60:3")]
    public void Simulator_reports_a_repair_time_only_when_a_fault_is_injected(string fault)
    {
        const string Line = "--nodes 12 --topology random:4 --messages 400 --interval 20 --json";
        Assert.InRange(Report($"{Line} {fault}").GetProperty("repairMs").GetDouble(), 1, 300);
        Assert.Equal(JsonValueKind.Null, Report(Line).GetProperty("repairMs").ValueKind);
        Assert.Contains("repair time", Run($"{Line} {fault}".Replace(" --json", "")).Output);
    }

    [Fact]
    public void Slow_link_option_adds_latency_only_for_its_duration()
    {
        var slow = Report("--nodes 2 --topology line --messages 200 --interval 20 --slow-link 2:1:1:0:100 --json");
        Assert.InRange(slow.GetProperty("whole").GetProperty("longestDelayMs").GetDouble(), 101, 110);
        Assert.InRange(slow.GetProperty("secondHalf").GetProperty("longestDelayMs").GetDouble(), 1, 5);
    }

    private static JsonElement Report(string line)
    {
        var (exit, text, error) = Run(line);
        Assert.Equal((0, ""), (exit, error));
        return JsonDocument.Parse(text).RootElement;
    }

    [Theory]
    [InlineData("--nodes many", "--nodes takes a number from 1")]
    [InlineData("--nodes", "needs a value")]
    [InlineData("--speed 3", "unknown option '--speed'")]
    [InlineData("--topology web", "is not a topology")]
    [InlineData("--loss 0.1 --direct", "cannot have faults")]
    [InlineData("--crash 1:2:100", "node 100 does not exist")]
    [InlineData("--blackhole 1:2:100", "node 100 does not exist")]
    [InlineData("--nodes 9 --topology ring --slow-link 1:2:0:4:10", "no link between 0 and 4")]
    [InlineData("--direct --redundancy 0", "--direct runs the plain flood")]
    [InlineData("--schedules 1 --fault-profile fair", "--fault-profile must be mixed, rough, passing or good")]
    [InlineData("--redundancy 17", "--redundancy takes a number from 0 to 16")]
    public void Invalid_arguments_print_one_error_line_and_exit_with_code_2(string line, string expected)
    {
        var (exit, output, error) = Run(line);
        Assert.Equal((2, ""), (exit, output));
        Assert.Contains(expected, error);
        Assert.Single(error.Trim().Split('\n'));
    }

    [Fact]
    public void Random_schedules_can_be_run_from_the_command_line()
    {
        var (exit, text, _) = Run("--schedules 3 --seed 5");
        Assert.Equal((0, "3 schedules from seed 5: 0 broke a guarantee"), (exit, text.Trim()));
        Assert.Equal(0, Run("--schedules 2 --fault-profile good").Exit);
    }
}
