using System.Globalization;
using System.Text;

namespace FloodActors.Benchmarks.Processes;

/// <summary>
/// Formats benchmark results as Markdown tables: one table per phase, node count, message size and rate, with one row
/// per system under test.
/// </summary>
internal static class ResultTableFormatter
{
    /// <summary>
    /// The table columns for each benchmark phase. The first column is also shown as a ratio to the first system in the
    /// table.
    /// </summary>
    public static IReadOnlyDictionary<string, ResultTableColumn[]>
        Columns { get; } = new Dictionary<string, ResultTableColumn[]>
    {
        ["moderate load"] =
        [
            new("CPU us/delivery", w => w.CpuPerDelivery), Cores, new("p50 ms", w => w.P50 / 1000),
            new("p99 ms", w => w.P99 / 1000), new("max ms", w => w.Max / 1000, IsWorst: true, IsDetail: true),
            .. Traffic, .. Faults, Compiled,
        ],
        ["idle"] =
        [
            Cores, new("wire B/s", w => w.WireBytes / w.Seconds), Compiled,
        ],
        ["start-up"] =
        [
            new("CPU s until connected", w => w.CpuSecondsBefore), new("CPU s afterwards", w => w.CpuSeconds),
            new("p50 ms", w => w.P50 / 1000), new("p99 ms", w => w.P99 / 1000), Peak, .. Faults, Compiled,
        ],
        ["burst on new links"] =
        [
            new("copies/delivery", w => w.CopiesPerDelivery), new("s until delivered", w => w.Seconds),
            new("CPU us/delivery", w => w.CpuPerDelivery), .. Faults,
        ],
        ["throughput"] =
        [
            new("deliveries/s", w => w.Deliveries / w.Seconds),
            new("MB/s", w => w.Deliveries * w.Size / w.Seconds / 1e6, IsDetail: true),
            new("CPU us/delivery", w => w.CpuPerDelivery), .. Traffic,
            new("allocated B/delivery", w => w.Allocated / w.Deliveries, IsDetail: true),
            new("GC pause %", w => 100 * w.Paused, IsDetail: true), Peak, .. Faults, Compiled,
        ],
        ["ping-pong"] =
        [
            new("p50 us", w => w.P50), new("p99 us", w => w.P99),
            new("max us", w => w.Max, IsWorst: true, IsDetail: true), new("CPU us/delivery", w => w.CpuPerDelivery),
            .. Faults,
        ],
        ["kill -9"] = [new("max latency at healthy nodes, ms", w => w.Max / 1000, IsWorst: true), .. Faults],
        ["SIGSTOP"] = [new("max latency at healthy nodes, ms", w => w.Max / 1000, IsWorst: true), .. Faults],
    };

    private static ResultTableColumn[] Faults =>
        [new("lost", w => w.Lost, IsWorst: true), new("duplicates", w => w.Duplicates, IsWorst: true)];

    private static ResultTableColumn Compiled => new("methods compiled", w => w.MethodsCompiled, IsDetail: true);

    private static ResultTableColumn Cores => new("CPU cores", w => w.CpuSeconds / w.Seconds);

    private static ResultTableColumn Peak => new("peak MiB", w => w.PeakMiB);

    private static ResultTableColumn[] Traffic =>
    [
        new("wire B/delivery", w => w.WirePerDelivery, IsDetail: true),
        new("copies/delivery", w => w.CopiesPerDelivery, IsDetail: true),
    ];

    public static string Format(IEnumerable<MeasurementWindowResult> windows, bool isBrief)
    {
        var text = new StringBuilder();
        foreach (var group in windows.GroupBy(w => (w.Phase, w.Nodes, w.Size, w.Rate)))
        {
            var (phase, nodes, size, rate) = group.Key;
            var paced = rate > 0 ? $", {Table.Number(rate)} messages/s" : "";
            var columns = Columns[phase].Where(column => !(isBrief && column.IsDetail)).ToArray();
            text.AppendLine(CultureInfo.InvariantCulture, $"**{phase}: {nodes} processes, {size} B{paced}**")
                .AppendLine().Append(Rows([.. group], columns)).AppendLine();
        }
        return text.ToString();
    }

    private static Table Rows(List<MeasurementWindowResult> windows, ResultTableColumn[] columns)
    {
        var first = windows[0].System;
        var (main, others) = (columns[0], columns[1..]);
        var table = new Table(["system", main.Name, $"x {first}", .. others.Select(column => column.Name)]);
        foreach (var mine in windows.GroupBy(w => w.System))
        {
            var ratios =
                from w in mine
                join f in windows.Where(w => w.System == first) on w.Run equals f.Run
                select main.Of(w) / main.Of(f);
            table.Add(
            [
                mine.Key, main.Text(mine),
                mine.Key == first ? "" : Table.Number(Statistics.Median(ratios)),
                .. others.Select(column => column.Text(mine)),
            ]);
        }
        return table;
    }
}

/// <summary>
/// A table column: the median and range of a system's runs, or the maximum if <c>IsWorst</c> is set. Brief reports omit
/// columns with <c>IsDetail</c>.
/// </summary>
internal sealed record ResultTableColumn(
    string Name, Func<MeasurementWindowResult, double> Of, bool IsWorst = false, bool IsDetail = false)
{
    public string Text(IEnumerable<MeasurementWindowResult> runs) =>
        IsWorst ? Table.Number(runs.Max(Of)) : Table.MedianAndRange(runs.Select(Of));
}
