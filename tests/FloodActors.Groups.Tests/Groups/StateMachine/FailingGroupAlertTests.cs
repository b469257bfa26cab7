namespace FloodActors.Groups.Tests;

/// <summary>Evaluates deploy/prometheus/alerts.yml with the samples of three members whose only job fails.</summary>
[Trait("Tier", "Integration")]
public sealed class FailingGroupAlertTests : InFolder
{
    private const int ScrapeMs = 15_000, ScrapesPerMinute = 4;

    [ToolFact("promtool")]
    public async Task Alert_fires_without_a_gap_until_the_job_succeeds()
    {
        var group = new GroupTestCluster().Add(3);
        var outcome = HandlerCallOutcome.Failed;
        foreach (var node in group.Nodes) node.Handler = _ => new HandlerCallResult(outcome);
        var samples = group.Nodes.ToDictionary(node => node, _ => new List<int>());
        group.Run(10_000).Publish();
        for (var scrape = 0; scrape <= 12 * ScrapesPerMinute; scrape++)
        {
            if (scrape == 10 * ScrapesPerMinute) outcome = HandlerCallOutcome.Succeeded;
            foreach (var (node, values) in samples) values.Add(node.Member.Status.Problems.Count);
            group.Run(ScrapeMs);
        }

        const string Firing = "ALERTS{alertname='FloodGroupUnhealthy',alertstate='firing',flood_node=''}";
        var test = new
        {
            interval = "15s",
            input_series = samples.Select(one => new
            {
                series = $"flood_group_problems{{job='shop',flood_group='group',flood_node='{one.Key.Self.Node}'}}",
                values = string.Join(' ', one.Value),
            }),
            promql_expr_test = Enumerable.Range(2 * ScrapesPerMinute, 8 * ScrapesPerMinute)
                .Select(scrape => Expect(scrape, alerts: 1)).Append(Expect(12 * ScrapesPerMinute, alerts: 0)),
        };
        await AlertRules.AssertPassAsync(Folder, test, evaluationInterval: "15s");

        static object Expect(int scrape, int alerts) => new
        {
            expr = $"count({Firing}) or vector(0)", eval_time = $"{scrape * ScrapeMs}ms",
            exp_samples = new[] { new { labels = "{}", value = alerts } },
        };
    }
}
