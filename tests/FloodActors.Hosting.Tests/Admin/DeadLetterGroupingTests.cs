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
    [InlineData("", "")]
    public void Cause_masks_identifiers_and_keeps_the_rest(string reason, string label) =>
        Assert.Equal(label, DeadLetterGrouping.LabelOf(reason));

    [Fact]
    public void Long_label_is_cut_between_characters() =>
        Assert.Equal(new string('a', 299), DeadLetterGrouping.LabelOf(new string('a', 299) + "\U0001F600"));
}
