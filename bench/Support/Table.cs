using System.Globalization;
using System.Text;

namespace FloodActors.Benchmarks.Support;

/// <summary>A Markdown table, so that the output can be pasted into the documentation unchanged.</summary>
public sealed class Table(params string[] headers)
{
    private readonly List<string[]> _rows = [];

    public void Add(params string[] cells) => _rows.Add(cells);

    /// <summary>Formats a number with at least three digits and with thousands separators.</summary>
    public static string Number(double value) => double.IsNaN(value)
        ? "-"
        : Math.Abs(value) switch
        {
            0 => "0",
            >= 1000 => value.ToString("N0", CultureInfo.InvariantCulture),
            >= 100 => value.ToString("F0", CultureInfo.InvariantCulture),
            >= 10 => value.ToString("F1", CultureInfo.InvariantCulture),
            _ => value.ToString("F2", CultureInfo.InvariantCulture),
        };

    /// <summary>Formats the median of several runs, followed by their range if the runs differ.</summary>
    public static string MedianAndRange(IEnumerable<double> runs)
    {
        var values = runs.Order().ToArray();
        var median = Number(Statistics.Median(values));
        return values.Length > 1 && Number(values[0]) != Number(values[^1])
            ? $"{median} ({Number(values[0])} to {Number(values[^1])})"
            : median;
    }

    public override string ToString()
    {
        var widths = headers.Select(
            (header, i) => _rows.Select(row => row[i].Length).Append(header.Length).Append(3).Max()).ToArray();
        var text = new StringBuilder();
        Line(text, headers, widths);
        text.Append('|');
        for (var i = 0; i < widths.Length; i++)
            text.Append(i == 0 ? new string('-', widths[i] + 2) : new string('-', widths[i] + 1) + ":").Append('|');
        text.AppendLine();
        foreach (var row in _rows) Line(text, row, widths);
        return text.ToString();
    }

    private static void Line(StringBuilder text, string[] cells, int[] widths)
    {
        text.Append('|');
        for (var i = 0; i < cells.Length; i++)
            text.Append(' ').Append(i == 0 ? cells[i].PadRight(widths[i]) : cells[i].PadLeft(widths[i])).Append(" |");
        text.AppendLine();
    }
}
