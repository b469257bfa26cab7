using FloodActors.Hosting.Admin;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests which parts of an error message make up its cause.</summary>
public sealed class DeadLetterGroupingTests
{
    [Theory]
    [InlineData("Order 17 of cus_Nf3x is invalid.", "Order * of * is invalid.")]
    [InlineData("No order deadbeef-abcd-4bcd-abcd-abcdefabcdef (ORD-7)", "No order * (*)")]
    [InlineData("Can't bill 'Ann Lee' or \"ALFKI\", who don't exist", "Can't bill * or *, who don't exist")]
    [InlineData("ann.lee@example.com owes -1,200.50 since 2026-01-02T03:04:05Z.", "* owes * since *.")]
    [InlineData("GET /orders/503/lines?id=4: HTTP 503", "GET /orders/*/lines?id=*: HTTP 503")]
    [InlineData("Status code: 404 for order 404", "Status code: 404 for order *")]
    [InlineData("Invalid:\nno address\n\u001eSystem.IO.IOException: at line 7", "Invalid: no address")]
    [InlineData("Gateway 7 answered 403 (Forbidden)", "Gateway * answered 403 (Forbidden)")]
    [InlineData("502 Bad Gateway, (404) Not Found, 409 Conflict", "502 Bad Gateway, (404) Not Found, 409 Conflict")]
    [InlineData("Got 503 (ServiceUnavailable)", "Got 503 (ServiceUnavailable)")]
    [InlineData("Order 403 (Premium), 404 not found, 17 (Forbidden)", "Order * (Premium), * not found, * (Forbidden)")]
    [InlineData("SQLite Error 1: 'no such table: Orders'.", "SQLite Error *: 'no such table: Orders'.")]
    [InlineData("Error 1: 'Ann' violates constraint \"ix_mail\"", "Error *: * violates constraint \"ix_mail\"")]
    [InlineData("", "")]
    public void Cause_masks_identifiers_and_keeps_the_rest(string reason, string label) =>
        Assert.Equal(label, DeadLetterGrouping.LabelOf(reason));

    [Theory, InlineData("group"), InlineData("subscription")]
    public async Task Cause_includes_the_innermost_exception_but_the_reason_does_not(string kind)
    {
        var save = new IOException("Cannot save.", new IOException("Middle.", new IOException("Row 7 is locked.")));
        (Exception Error, string Label)[] cases =
        [
            (save, "Cannot save. ---> Row * is locked."),
            (new IOException("Cannot save.", new IOException("Disk full.")), "Cannot save. ---> Disk full."),
            (new DeadLetterException("Rejected.", save), "Rejected. ---> Row * is locked."),
            (new RetryAfterException(TimeSpan.Zero, "Later.", save), "Later. ---> Row * is locked."),
            (new AggregateException("Several.", save), "Several. (Cannot save.) ---> Row * is locked."),
            (new IOException(new string('a', 400), save), $"{new string('a', 150)} ---> Row * is locked."),
            (new IOException("Failed (Locked)", new IOException("Locked.")), "Failed (Locked)"),
        ];
        await using var node = await DashboardTestApp.StartAsync();
        var orders = node.Flood.Topic<int>("orders");
        await using IAsyncDisposable consumer = kind == "group"
            ? await orders.ConsumeAsync("billing", Fail, new() { MaxAttempts = 1 })
            : await orders.SubscribeAsync(Fail, new SubscriptionOptions { DurableName = "billing", MaxAttempts = 1 });
        for (var order = 0; order < cases.Length; order++) await orders.PublishAsync(order);
        var route = $"dead-letters?{kind}=billing&topic=orders";
        await Eventually.HoldsAsync(
            async () => (await node.ListAsync(route, "deadLetters")).Count == cases.Length, "all are dead letters");

        var labels = (await node.ListAsync(route, "causes"))
            .ToDictionary(one => $"{one.GetProperty("cause")}", one => $"{one.GetProperty("label")}");
        Assert.All(await node.ListAsync(route, "deadLetters"), dead =>
        {
            var (error, label) = cases[dead.GetProperty("message").GetProperty("payload").GetInt32()];
            Assert.Equal(label, labels[$"{dead.GetProperty("cause")}"]);
            Assert.Equal(error.Message, dead.GetProperty("reason").GetString());
        });
        var queue = kind == "group"
            ? node.Flood.GroupDeadLetters("orders", "billing") : node.Flood.Store.DeadLetters("billing", "orders");
        Assert.Equal(
            cases.Select(one => one.Error.Message).Order(),
            (await queue.ListAsync()).Select(one => one.Reason).Order());

        Task Fail(MessageContext<int> order) => Task.FromException(cases[order.Value].Error);
    }

    [Fact]
    public async Task Last_error_of_a_subscription_includes_the_innermost_exception()
    {
        await using var node = await DashboardTestApp.StartAsync();
        var orders = node.Flood.Topic<int>("orders");
        await using var subscription = await orders.SubscribeAsync(
            _ => throw new IOException("Cannot save.", new IOException("Disk full.")),
            new SubscriptionOptions { DurableName = "billing", MaxAttempts = null });

        await orders.PublishAsync(1);

        await Eventually.HoldsAsync(
            async () => await node.Flood.Store.ListSubscriptionsAsync()
                is [{ Trouble: "Cannot save. ---> Disk full." }],
            "the error is listed");
    }

    [Fact]
    public void Long_label_is_cut_between_characters() =>
        Assert.Equal(new string('a', 299), DeadLetterGrouping.LabelOf(new string('a', 299) + "\U0001F600"));
}
