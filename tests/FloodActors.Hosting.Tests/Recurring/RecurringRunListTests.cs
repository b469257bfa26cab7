using System.Text.Json;
using FloodActors.Hosting.Admin;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the list of a recurring job's runs.</summary>
[Trait("Tier", "Integration")]
public sealed class RecurringRunListTests : RecurringJobTest
{
    [Fact]
    public async Task Runs_are_paged_newest_first_with_their_due_times_results_and_durations()
    {
        var host = await StartAsync(
            services => services.AddFloodRecurringJob<Report>(Name, "0 0 29 2 *"),
            ("Port", "0"), ("Store:Path", Path.Combine(Folder, "flood.db")));
        await Eventually.HoldsAsync(async () => await ListAsync(host) is [_], "the job is known");
        Assert.Empty((await PageAsync(host)).Rows("runs"));
        Work = _ => Calls.Count == 2 ? throw new DeadLetterException("No bucket.") : Task.CompletedTask;
        for (var run = 1; run <= 3; run++)
        {
            await TriggerAsync(host);
            await Eventually.HoldsAsync(
                async () => Calls.Count == run && (await FloodOf(host).GetGroupsAsync()).All(one => one.Lag == 0)
                    && (await PageAsync(host)).Rows("runs").First().GetProperty("status")
                        .TryGetProperty("endedAt", out _),
                "the run has ended");
            // Other topics' messages lie between the runs.
            for (var i = 0; i < 300; i++) await FloodOf(host).Topic<int[]>("other").PublishAsync([run, i]);
        }

        var first = await PageAsync(host, "limit=2");
        var second = await PageAsync(host, $"limit=2&cursor={first.Text("next")}");

        var runs = first.Rows("runs").Concat(second.Rows("runs")).ToList();
        Assert.Null(second.Text("next"));
        Assert.Equal(
            Calls.Reverse().Select(call => call.Value.DueAt),
            runs.Select(run => run.GetProperty("dueAt").GetDateTimeOffset()));
        var statuses = runs.ConvertAll(run => run.GetProperty("status"));
        Assert.Equal(["succeeded", "dead-lettered", "succeeded"], statuses.Select(status => status.Text("state")));
        Assert.Equal("No bucket.", statuses[1].Text("deadLetterReason"));
        Assert.All(statuses, status => Assert.NotNull(status.Text("duration")));
        await Assert.ThrowsAsync<KeyNotFoundException>(
            () => RecurringRunView.ReadAsync(FloodOf(host), new ListQuery("job=misspelt"), default));
    }

    private async Task<JsonElement> PageAsync(IHost host, string query = "")
    {
        var page = await RecurringRunView.ReadAsync(FloodOf(host), new($"job={Name}&{query}"), default);
        return JsonElement.Parse(AdminJson.BytesOf(page).Span);
    }
}
