using System.Text.Json;
using System.Text.RegularExpressions;
using FloodActors.AspNetCore;
using FloodActors.Host.Commands;
using FloodActors.Hosting.Admin;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static FloodActors.Host.Tests.InProcessCli;

namespace FloodActors.Host.Tests;

/// <summary>Tests the verbs that control groups, jobs and scheduled messages, and page through lists.</summary>
[Collection(ExclusiveCollection.Name), Trait("Tier", "Integration")]
public sealed class JobCommandTests : LocalApplicationTestBase
{
    private const string UnknownId = "0123456789abcdef0123456789abcdef";

    [Theory, InlineData(false), InlineData(true)]
    public async Task Group_is_paused_and_resumed(bool usesUrl)
    {
        await using var app = await ServeAsync(app => app.MapFlood("/").AllowAnonymous());
        var node = $"--node={(usesUrl ? app.Urls.Single() : "shop")}";
        await using var consumer =
            await Shop.Flood.Topic<int>("orders").ConsumeAsync("billing", _ => Task.CompletedTask);

        Assert.StartsWith("billing (topic orders) is paused since", await Run("pause", "billing", "--for=2d", node));
        await Eventually.Holds(() => consumer.Status.State == GroupState.PausedByOperator, "the group is paused");
        Assert.Equal(48, Math.Round((consumer.Status.Pause!.Until!.Value - consumer.Status.Pause.Since).TotalHours));
        Assert.Matches(@"\n  paused   since .+, until \d", await Run("groups", node));

        Assert.StartsWith("billing (topic orders) is resumed.", await Run("resume", "billing", node));
        await Eventually.Holds(() => consumer.Status.Pause is null, "the group is resumed");
        Assert.Contains("billing", await ErrorOf("pause", "biling", node));
    }

    [Fact]
    public void Pause_names_the_members_that_have_not_confirmed_it() => Assert.Contains(
        "on slow has not confirmed",
        Assert.Single(JobVerbs.LinesOf(new PauseResultJson([], [], Unconfirmed: ["slow"]))));

    [Fact]
    public async Task Scheduled_message_is_listed_until_it_is_cancelled()
    {
        await Shop.Flood.Topic<int>("reminders").ScheduleAsync(17, DateTimeOffset.Now.AddDays(1), new() { Id = "r" });
        Assert.Contains("  reminders  r  17", await Run("scheduled"));

        await Run("cancel", "reminders", "r");

        Assert.StartsWith("0 of 0 scheduled messages", await Run("scheduled"));
        Assert.StartsWith("no message r is waiting", await ErrorOf("cancel", "reminders", "r"));
    }

    [Fact]
    public async Task Job_between_attempts_is_listed_through_the_admin_socket()
    {
        var orders = Shop.Flood.Topic<int>("orders");
        var hour = TimeSpan.FromHours(1);
        await using var consumer = await orders.ConsumeAsync(
            "billing", _ => throw new TimeoutException("No \u001banswer."),
            new ConsumerOptions<int> { Backoff = new() { Initial = hour, Max = hour } });
        var id = await orders.PublishAsync(17);

        await Eventually.HoldsAsync(async () => (await Run("retrying")).Contains("1 of 1 job"), "the job has failed");

        Assert.Matches(
            $"  billing  orders  {id}  17\\s+retrying on shop after 1 attempt: No [^\u001b]+answer",
            await Run("retrying", "orders", "--find=answer"));
        await consumer.DisposeAsync();
        await Eventually.HoldsAsync(
            async () => (await Run("retrying")).Contains("incomplete: Jobs of the group billing"), "the list says so");
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Job_is_shown_retried_and_cancelled(bool usesUrl)
    {
        await using var app = await ServeAsync(app => app.MapFlood("/").AllowAnonymous());
        var node = $"--node={(usesUrl ? app.Urls.Single() : "shop")}";
        var (orders, hour) = (Shop.Flood.Topic<int>("orders"), TimeSpan.FromHours(1));
        await using var consumer = await orders.ConsumeAsync(
            "billing",
            order => order.Attempt == 1 ? throw new TimeoutException("No \u001banswer.\r\n\r\nbilling: succeeded")
                : Task.Delay(Timeout.Infinite, order.Cancellation),
            new ConsumerOptions<int> { Backoff = new() { Initial = hour, Max = hour } });
        var id = $"{await orders.PublishAsync(17)}";

        // The error's second line is indented, so that it cannot pass for a group's state.
        await WaitForAsync(
            $@"^{id} \(topic orders\), published .+\nbilling: retrying, next attempt at .+\n"
            + "  failed   attempt 1 on shop at .+: No \uFFFDanswer.\r?\n {11}billing: succeeded", "job", id, node);
        Assert.Matches("retrying on shop after 1 attempt, next attempt at .+\n  error    No", await Run("jobs", node));

        Assert.StartsWith("The job's delay has ended.", await Run("retry-job", id, node));
        await WaitForAsync($@"^{id}  billing  orders  17\s+running on shop for [\d.]+ m?s, attempt 2", "jobs", node);
        Assert.Contains("billing: running on shop since", await Run("job", id, node));
        Assert.StartsWith("0 of 0 jobs", await Run("retrying", node));

        Assert.Contains("has no group 'biling'", await ErrorOf("cancel-job", id, "--group=biling", node));
        var result = JsonElement.Parse(await Run("cancel-job", id, "--group=billing", "--json", node));
        Assert.Equal("billing", result.GetProperty("group").GetString());
        await WaitForAsync("billing: cancelled on shop at .+, took ", "job", id, node);
        Assert.Contains("\"state\":\"cancelled\"", await Run("job", id, "--json", node));

        foreach (var (verb, target, text) in ((string, string, string)[])
        [
            ("cancel-job", id, "Nothing has been changed"), ("retry-job", UnknownId, "The message was not found"),
            ("job", UnknownId, "The message was not found"),
        ])
        {
            var error = await Assert.ThrowsAsync<HostException>(() => Run(verb, target, node));
            Assert.Equal(ExitCodes.Failed, error.ExitCode);
            Assert.StartsWith(text, error.Message);
        }
        var unknownJob = await Assert.ThrowsAsync<HostException>(() => Run("runs", "report", node));
        Assert.Equal(ExitCodes.Failed, unknownJob.ExitCode);
        Assert.Contains("knows no recurring job 'report'", unknownJob.Message);

        static Task WaitForAsync(string pattern, params string[] arguments) =>
            Eventually.HoldsAsync(async () => Regex.IsMatch(await Run(arguments), pattern), pattern);
    }

    [Theory, InlineData("job"), InlineData("cancel-job"), InlineData("retry-job")]
    public async Task Malformed_id_is_a_usage_error(string verb)
    {
        var error = await Assert.ThrowsAsync<HostException>(() => Run(verb, "export"));

        Assert.Equal(ExitCodes.Usage, error.ExitCode);
        Assert.Contains("32 hexadecimal digits", error.Message);
    }

    [Fact]
    public async Task Admin_socket_shows_a_job_but_does_not_change_it()
    {
        var orders = Shop.Flood.Topic<int>("orders");
        await using var consumer =
            await orders.ConsumeAsync("billing", order => Task.Delay(Timeout.Infinite, order.Cancellation));
        var id = await orders.PublishAsync(17);
        await Eventually.Holds(() => consumer.Status.InFlight == 1, "the job runs");

        foreach (var action in (string[])["jobs/cancel", "jobs/retry"])
        {
            var answer = await LocalNodeFinder.QueryAsync(Assert.Single(AdminSocketPaths.All), $"{action}?id={id}");
            Assert.Equal("{}"u8, answer.Span);
        }

        Assert.Matches(@"billing: running on shop since [^,]+, attempt 1\s*$", await Run("job", $"{id}"));
        await Run("cancel-job", $"{id}");
    }

    [Fact]
    public async Task Messages_of_a_topic_with_the_longest_name_are_paged_through_the_admin_socket()
    {
        var topic = Shop.Flood.Topic<string>(new string('ü', 64));
        var first = (Appended)await topic.AppendAsync("first " + new string('x', 5000) + " end");
        await topic.AppendAsync("second");

        var page = await Run("messages", topic.Name, "--limit=1");

        Assert.Contains("\"second\"", page);
        Assert.Contains("\"first", await Run("messages", topic.Name, "--limit=1", "--cursor", page.Trim().Split()[^1]));
        Assert.Contains(" end\"", await Run("messages", "--message", $"{first.Id}"));
        Assert.StartsWith("\"cursor\" must", await ErrorOf("messages", "--cursor=x"));
    }

    [Fact]
    public async Task Undecodable_map_value_is_marked_until_send_corrects_it()
    {
        await Shop.Flood.Topic<string>("flags").AppendAsync("True", "beta");
        await using var flags = await Shop.Flood.MapAsync<bool>("flags");
        Assert.StartsWith("flags: 1 key  [1 UNDECODABLE]", await Run("maps"));
        Assert.StartsWith("beta  \"True\"  [UNDECODABLE]", await Run("maps", "flags"));

        await Send("--topic=flags", "--key=beta", "--json", "--", "true");

        await Eventually.Holds(() => flags.GetValueOrDefault("beta"), "the flag is set");
        Assert.Equal("beta  true", (await Run("maps", "flags")).Trim());
    }

    [Fact]
    public async Task Wrong_URL_or_read_only_dashboard_is_explained()
    {
        await using var app = await ServeAsync(app =>
        {
            app.MapPost("/api/jobs/{verb}", () => Results.StatusCode(StatusCodes.Status403Forbidden));
            app.MapPost("/api/groups/pause", () => Results.StatusCode(StatusCodes.Status403Forbidden));
        });
        var node = $"--node={app.Urls.Single()}";

        Assert.Contains("not a node's dashboard URL", await ErrorOf("scheduled", $"{node}/wrong"));
        Assert.Contains("not a node's dashboard URL", await ErrorOf("pause", "billing", $"{node}/wrong"));
        Assert.Contains("denies this request", await ErrorOf("pause", "billing", node));
        foreach (var verb in (string[])["job", "cancel-job", "retry-job"])
            Assert.Contains("not a node's dashboard URL", await ErrorOf(verb, UnknownId, $"{node}/wrong"));
        Assert.Contains("denies this request", await ErrorOf("cancel-job", UnknownId, node));
    }

    private async Task<WebApplication> ServeAsync(Action<WebApplication> map)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(Shop.Flood);
        var app = builder.Build();
        app.Urls.Add("http://127.0.0.1:0");
        map(app);
        await app.StartAsync();
        return app;
    }
}
