using System.Net;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the option that turns off the search of stored and scheduled messages.</summary>
public sealed class MessageSearchOptionTests
{
    private const string Secret = "iban-DE4711";

    [Theory, InlineData(true), InlineData(false)]
    public async Task Old_and_scheduled_messages_are_readable_unless_the_search_is_off(bool isOff)
    {
        await using var node = await DashboardTestApp.StartAsync(
            ids: MessageIdMode.Content, configure: isOff ? options => options.AllowMessageSearch = false : null);
        var payments = node.Flood.Topic<string>("payments");
        var id = await payments.PublishAsync(Secret);
        for (var i = 0; i <= node.Flood.Settings.Capacity; i++) await payments.PublishAsync($"newer {i}");
        await payments.ScheduleAsync(Secret, DateTimeOffset.UtcNow.AddDays(1), new() { Id = "a" });
        var refusal = (await node.PageEventAsync("status")).Text("searchRefusal");

        Assert.Equal(isOff, refusal?.Contains("AllowMessageSearch", StringComparison.Ordinal) == true);
        string[] searches =
            ["history?find=iban", $"history?id={id}", "HISTORY/?find=iban", "scheduled", "scheduled?id=a"];
        foreach (var route in searches)
        {
            using var response = await node.Http.GetAsync(route);
            var body = await response.Content.ReadAsStringAsync();
            Assert.Equal(isOff ? HttpStatusCode.Forbidden : HttpStatusCode.OK, response.StatusCode);
            Assert.Contains(refusal ?? Secret, body);
            Assert.Equal(!isOff, body.Contains(Secret, StringComparison.Ordinal));
        }
        string[] others =
        [
            "data", "values", "topics", "maps", "maps/values?topic=$flood.scheduled", "groups",
            "dead-letters?group=billing&topic=payments",
        ];
        foreach (var route in others)
            Assert.DoesNotMatch($"{Secret}|base64", await node.Http.GetStringAsync(route));
        Assert.DoesNotMatch($"{Secret}|base64", $"{await node.PageEventAsync("messages")}");
        var cancelled = await node.PostAsync("scheduled/cancel", new { topic = "payments", id = "a" });
        Assert.True(cancelled.GetProperty("cancelled").GetBoolean());
    }
}
