namespace DocumentedPath;

/// <summary>Formats the results as a Markdown table with a column for each system.</summary>
internal static class ResultTable
{
    /// <summary>Creates the table. Its last column divides the first system by the second within each run.</summary>
    /// <param name="results">Each system's results by the number of their run.</param>
    public static Table Create(Dictionary<SystemUnderTest, Dictionary<int, RunResult>> results)
    {
        var pairs = results.Zip(results.Skip(1)).Take(1).ToArray();
        var table = new Table(
        [
            "", .. results.Keys.Select(system => system.Name),
            .. pairs.Select(pair => $"{pair.First.Key.Name} / {pair.Second.Key.Name}"),
        ]);
        foreach (var row in results.Values.First().Values.First().Keys)
        {
            var figures = results.Values.Select(runs => runs.Values.Select(run => run[row]));
            var ratios = pairs.Select(pair => pair.First.Value.Keys.Intersect(pair.Second.Value.Keys)
                .Select(run => pair.First.Value[run][row] / pair.Second.Value[run][row]));
            table.Add([row, .. figures.Concat(ratios).Select(Table.MedianAndRange)]);
        }
        var losses = results.Values.Select(runs => Table.Number(runs.Values.Max(run => run.LostPercent)));
        table.Add(["% lost, worst phase", .. losses, .. pairs.Select(_ => "")]);
        return table;
    }
}
