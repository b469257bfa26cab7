namespace DocumentedPath;

/// <summary>Formats the results as a Markdown table with a column for each system.</summary>
internal static class ResultTable
{
    public static Table Create(Dictionary<SystemUnderTest, List<RunResult>> results)
    {
        var table = new Table(["", .. results.Keys.Select(system => system.Name)]);
        Add("deliveries/s, one publishing loop", run => run.OneLoop.DeliveriesPerSecond);
        Add($"deliveries/s, {Deployment.ManyLoops} loops", run => run.ManyLoops.DeliveriesPerSecond);
        Add($"deliveries/s, one loop, first {Deployment.WarmUpSeconds} s", run => run.WarmUp.DeliveriesPerSecond);
        table.Add(["% lost at these rates, worst case", .. results.Values.Select(runs => Table.Number(
            runs.Max(run => new[] { run.WarmUp, run.OneLoop, run.ManyLoops }.Max(phase => phase.LostPercent))))]);
        Add("CPU us/delivery, one loop", run => run.OneLoop.CpuUs);
        Add("bytes allocated/publish, one loop", run => run.OneLoop.AllocatedBytes);
        Add("p50 latency at 1,000 messages/s, us", run => Statistics.Percentile(run.Steady.LatenciesUs, 0.5));
        Add("p99 latency at 1,000 messages/s, us", run => Statistics.Percentile(run.Steady.LatenciesUs, 0.99));
        Add("memory at up to 20,000 messages/s, MiB", run => run.SustainedMiB);
        Add("peak memory at saturation, MiB", run => run.PeakMiB);
        Add("idle CPU of a process, % of a core", run => run.IdleCpuPercent);
        return table;

        void Add(string name, Func<RunResult, double> figure) =>
            table.Add([name, .. results.Values.Select(runs => Table.MedianAndRange(runs.Select(figure)))]);
    }
}
