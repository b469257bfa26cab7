using System.Text.RegularExpressions;

namespace FloodActors.Hosting.Tests;

/// <summary>
/// Evaluates deploy/prometheus/alerts.yml with promtool, for half an hour with one sample a minute. Samples are in
/// promtool's notation: <c>5+2x30</c> starts at 5, and adds 2 thirty times.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class AlertRuleTests : InFolder
{
    private const string Billing = "flood_group='billing',flood_topic='orders'";
    private const string Subscriber = "flood_subscriber='billing',flood_topic='orders'";
    private const string Outbox = "flood_outbox='ShopContext'";
    private const string Relay = "flood_group='outbox-ShopContext-0123456789abcdef'";
    private const string Scheduler = "flood_group='flood-scheduler'";
    private const string Zero = "0x30", One = "1x30", Rising = "0+1x30";

    /// <summary>For each alert, the series that it watches, with samples that must and must not fire it.</summary>
    private static readonly Dictionary<string, Rule> Rules = new()
    {
        ["FloodIsolated"] = new("flood_peers", "", Zero, "0 2x29"),
        ["FloodPeerFallsBehind"] = new("flood_peer_behind", "flood_peer='b'", "2000+100x30", "9000-100x30"),
        ["FloodLagged"] = new("flood_messages_lagged_total", "reason='peer'", Rising, One),
        ["FloodMessagesLost"] = new("flood_messages_dropped_total", "reason='invalid'", Rising, One),
        ["FloodPeerMissedMessages"] = new("flood_messages_dropped_total", "reason='unreachable'", Rising, One),
        ["FloodAppendsRejected"] = new("flood_appends_rejected_total", "reason='Busy'", Rising, One),
        ["FloodStoreFails"] = new("flood_store_failing", "", One, "1 0x29"),
        ["FloodStoreFallsBehind"] = new("flood_store_behind_seconds", "", "6x30", "5x30"),
        ["FloodCertificateExpiring"] = new("flood_tls_expiring", "", One, Zero),
        ["FloodKeysNearlyFull"] = new("flood_keys_kept", "", "0.91x30", "0.9x30", Beside: "flood_keys_limit"),
        ["FloodSubscriberFailed"] = new("flood_subscriber_set_aside", Subscriber, One, "1x3 0x26"),
        ["FloodSubscriberStandsStill"] = new("flood_subscriber_running_seconds", Subscriber, "301x30", "300x30"),
        ["FloodSubscriberFallsBehind"] = new("flood_subscriber_age_seconds", Subscriber, "901x30", "900x30"),
        ["FloodCallbacksFail"] = new("flood_callback_failures_total", "reason='callback'", Rising, One),
        ["FloodOriginsForgotten"] = new("flood_origins_forgotten_total", "", Rising, One),
        ["FloodDeliverySlow"] = new("flood_delivery_duration_seconds_bucket", "le='5'", Zero, Rising),
        ["FloodSubscriberLostMessages"] = new("flood_subscriber_lost_total", Subscriber, "_x20 1x9", "_x30"),
        ["FloodInvalidRecords"] = new("flood_records_invalid_total", "flood_topic='$flood.a'", "_x20 1x9", "_x30"),
        ["FloodGroupUnhealthy"] = new("flood_group_problems", Billing, One, "1 0x29"),
        ["FloodGroupVoterMissing"] = new("flood_group_missing_voters", Billing, One, "1x3 0x26"),
        ["FloodGroupFallsBehind"] = new("flood_group_lag", Billing, "2000+100x30", "9000-100x30"),
        ["FloodGroupBacklogNearlyFull"] = new("flood_store_backlog_usage", Billing, "0.5x30", "0.49x30"),
        ["FloodGroupPauseForgotten"] = new("flood_group_paused_seconds", Billing, "3601x30", "3600x30"),
        ["FloodGroupDeadLetters"] = new("flood_group_dead_letters", Billing, One, "1x3 0x26"),
        ["FloodGroupIgnoresKeyedValues"] = new("flood_group_ignored_keyed_values_total", Billing, Rising, One),
        ["FloodRecurringJobOverdue"] = new("flood_recurring_overdue_seconds", Billing, "301x30", "300x30"),
        ["FloodOutboxStalled"] = new("flood_outbox_age_seconds", Outbox, "61x30", "60x30", "flood_outbox_waiting"),
        ["FloodOutboxRejectedRows"] = new("flood_outbox_rejected", Outbox, One, Zero),
        ["FloodOutboxFailing"] = new("flood_outbox_failing", Outbox, One, "1 0x29"),
        ["FloodOutboxContested"] = new("flood_outbox_contested", Outbox, One, Zero),
        ["FloodScheduleNearlyFull"] = new("flood_schedule_usage", "", "0.91x30", "0.9x30"),
        ["FloodScheduleOverdue"] = new("flood_schedule_overdue_seconds", "", "61x30", "60x30"),
        ["FloodScheduleUnreplicated"] = new("flood_schedule_unreplicated", "", One, "1x3 0x26"),
    };

    public static TheoryData<string> Alerts => [.. Rules.Keys];

    [Fact]
    public void Every_alert_has_samples() => Assert.Equal(
        Regex.Matches(File.ReadAllText(AlertRules.FilePath), @"- alert: (\w+)")
            .Select(match => match.Groups[1].Value).Order(),
        Rules.Keys.Order());

    [ToolTheory("promtool"), MemberData(nameof(Alerts))]
    public Task Alert_fires_for_each_job_with_the_fault_and_for_no_other(string alert) => AssertFires(
        [.. SeriesOf(alert, "shop"), .. SeriesOf(alert, "mail"), .. SeriesOf(alert, "staging", isFaulty: false)],
        alert, "shop", "mail");

    [ToolTheory("promtool")]
    [InlineData("FloodGroupFallsBehind", Billing), InlineData("FloodSubscriberFallsBehind", Billing)]
    [InlineData("FloodOutboxStalled", Relay), InlineData("FloodScheduleOverdue", Scheduler)]
    public Task Pause_that_another_replica_reports_silences_only_its_own_job_and_flood(string alert, string group) =>
        AssertFires(
            [
                .. SeriesOf(alert, "staging"), Pause("staging", group),
                .. SeriesOf(alert, "shop"), Pause("shop", group, Zero),
                .. SeriesOf(alert, "mail"), Pause("mail", group, flood: "flood-prices"),
            ],
            alert, "shop", "mail");

    [ToolFact("promtool")]
    public Task Namespaces_with_the_same_job_stay_apart_and_every_alert_keeps_the_label()
    {
        var faults = Rules.Keys.SelectMany(alert => SeriesOf(alert, "shop")).Distinct().ToList();
        Series[] silencers =
        [
            Pause("shop", Billing), Pause("shop", Relay), Pause("shop", Scheduler),
            new("flood_recurring_failing", Billing, Zero),
        ];
        // Production's own pause, which is a fault too, must not silence the alerts of its group.
        var production = faults.Select(one => one.Metric == "flood_group_paused_seconds"
            ? one with { Labels = "flood_group='audit',flood_topic='orders'" } : one);
        return AssertResults(
            [.. production.Select(one => one.In("production")), .. silencers.Select(one => one.In("staging"))],
            ["group by (alertname, namespace) (ALERTS{alertstate='firing'})"],
            [.. Rules.Keys.Select(alert => $"{{alertname='{alert}',namespace='production'}}")]);
    }

    [ToolTheory("promtool")]
    [InlineData("FloodGroupFallsBehind", "flood_group='billing',flood_topic='refunds'")]
    [InlineData("FloodSubscriberFallsBehind", "flood_group='audit',flood_topic='orders'")]
    [InlineData("FloodOutboxStalled", "flood_group='outbox-ShopContext2-0123456789abcdef'")]
    [InlineData("FloodOutboxStalled", "flood_group='outbox-Shop-0123456789abcdef'")]
    [InlineData("FloodOutboxStalled", "flood_group='ShopContext'"), InlineData("FloodOutboxStalled", Scheduler)]
    [InlineData("FloodOutboxStalled", Relay + ",flood_topic='orders'"), InlineData("FloodScheduleOverdue", Relay)]
    [InlineData("FloodScheduleOverdue", Scheduler + ",flood_topic='orders'")]
    public Task Pause_of_other_work_silences_nothing(string alert, string group) =>
        AssertFires([.. SeriesOf(alert, "shop"), Pause("shop", group)], alert, "shop");

    [ToolFact("promtool")]
    public Task Pause_silences_the_offset_of_its_group_but_no_subscription_that_is_named_like_a_task() => AssertFires(
        [
            new("flood_subscriber_age_seconds", "flood_subscriber='$group:billing',flood_topic='orders'", "901x30"),
            Pause("shop", Billing),
            new("flood_subscriber_age_seconds", "flood_subscriber='report'", "901x30", "mail"),
            Pause("mail", "flood_group='report'"),
        ],
        "FloodSubscriberFallsBehind", "mail");

    [ToolFact("promtool")]
    public Task Pause_silences_an_outbox_whose_name_is_cut_in_the_name_of_its_relay()
    {
        var name = new string('A', 64);
        return AssertFires(
            [
                .. from job in (string[])["shop", "mail"]
                   from metric in (string[])["flood_outbox_age_seconds", "flood_outbox_waiting"]
                   select new Series(metric, $"flood_outbox='{name}Context'", "61x30", job),
                Pause("shop", $"flood_group='outbox-{name}-0123456789abcdef'"),
            ],
            "FloodOutboxStalled", "mail");
    }

    [ToolFact("promtool")]
    public Task Problem_that_moves_between_replicas_fires_unless_it_belongs_to_different_groups()
    {
        var (even, odd) = (string.Concat(Enumerable.Repeat("1 0 ", 15)), string.Concat(Enumerable.Repeat("0 1 ", 15)));
        return AssertFires(
            [
                new("flood_group_problems", Billing, even.Trim()),
                new("flood_group_problems", Billing, odd.Trim(), Replica: "b"),
                new("flood_group_problems", Billing, even.Trim(), "mail"),
                new("flood_group_problems", Scheduler, odd.Trim(), "mail", Replica: "b"),
            ],
            "FloodGroupUnhealthy", "shop");
    }

    [ToolFact("promtool")]
    public Task Lasting_problem_also_fires_with_the_labels_of_its_node_and_of_no_other() => AssertResults(
        [new("flood_group_problems", Billing, One), new("flood_group_problems", Billing, Zero, Replica: "b")],
        ["group by (instance, flood_node) (ALERTS{alertstate='firing'})"],
        ["{instance='shop-a',flood_node='a'}", "{}"]);

    [ToolTheory("promtool"), InlineData("FloodSubscriberFailed"), InlineData("FloodSubscriberFallsBehind")]
    public Task What_a_removed_recurring_job_has_left_causes_no_alert(string alert) => AssertFires(
        [
            new(Rules[alert].Metric, "flood_subscriber='a',flood_topic='flood-recurring.a'", Rules[alert].Faulty),
            new(Rules[alert].Metric, "flood_subscriber='a',flood_topic='recurring.a'", Rules[alert].Faulty, "mail"),
        ],
        alert, "mail");

    [ToolFact("promtool")]
    public Task Dead_letters_of_a_recurring_job_fire_only_while_it_fails() => AssertFires(
        [
            .. SeriesOf("FloodGroupDeadLetters", "shop"), new("flood_recurring_failing", Billing, Zero),
            .. SeriesOf("FloodGroupDeadLetters", "mail"), new("flood_recurring_failing", Billing, One, "mail"),
        ],
        "FloodGroupDeadLetters", "mail");

    private static Series Pause(string job, string group, string values = "60x30", string flood = "flood") =>
        new("flood_group_paused_seconds", group, values, job, Replica: "c", flood);

    /// <summary>Returns the series of two replicas, whose nodes have the same names in every job.</summary>
    private static IEnumerable<Series> SeriesOf(string alert, string job, bool isFaulty = true)
    {
        var rule = Rules[alert];
        foreach (var replica in (string[])["a", "b"])
        {
            yield return new(rule.Metric, rule.Labels, isFaulty ? rule.Faulty : rule.Healthy, job, replica);
            if (rule.Beside is { } metric) yield return new(metric, rule.Labels, One, job, replica);
            // A histogram also needs its higher buckets.
            if (alert != "FloodDeliverySlow") continue;
            foreach (var bound in (string[])["10", "+Inf"])
                yield return new(rule.Metric, $"le='{bound}'", Rising, job, replica);
        }
    }

    /// <summary>Asserts that the alert fires for the jobs at the end, and that nothing else has ever fired.</summary>
    private Task AssertFires(Series[] series, string alert, params string[] jobs)
    {
        string[] firing = ["ALERTS{alertstate='firing'}", "last_over_time(ALERTS{alertstate='firing'}[1h])"];
        return AssertResults(
            series, [.. firing.Select(alerts => $"group by (alertname, job) ({alerts})")],
            [.. jobs.Select(job => $"{{alertname='{alert}',job='{job}'}}")]);
    }

    /// <summary>Asserts that each query returns exactly these sets of labels at the end.</summary>
    private async Task AssertResults(Series[] series, string[] queries, string[] results)
    {
        var test = new
        {
            interval = "1m",
            input_series = series.Select(one => new { series = one.Selector, values = one.Values }),
            promql_expr_test = queries.Select(expr => new
            {
                expr, eval_time = "29m", exp_samples = results.Select(labels => new { labels, value = 1 }),
            }),
        };
        await AlertRules.AssertPassAsync(Folder, test, evaluationInterval: "1m");
    }

    /// <summary>The samples of one alert. <paramref name="Beside"/> is a second metric, whose value is 1.</summary>
    private sealed record Rule(string Metric, string Labels, string Faulty, string Healthy, string? Beside = null);

    private sealed record Series(
        string Metric, string Labels, string Values, string Job = "shop", string Replica = "a", string Flood = "flood")
    {
        public string Selector =>
            $"{Metric}{{job='{Job}',instance='{Job}-{Replica}',flood_name='{Flood}',flood_node='{Replica}',{Labels}}}";

        public Series In(string space) => this with { Labels = $"namespace='{space}',{Labels}" };
    }
}
