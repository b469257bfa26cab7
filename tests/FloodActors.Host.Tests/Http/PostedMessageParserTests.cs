using System.Buffers;
using System.Text;
using FloodActors.AspNetCore;
using FloodActors.AspNetCore.Input;
using FloodActors.Host.Http;
using FloodActors.Host.Input;

namespace FloodActors.Host.Tests.Http;

public sealed class PostedMessageParserTests
{
    [Fact]
    public void Unknown_fields_that_resemble_no_known_field_are_ignored()
    {
        var message = Read("""{"text": "hi", "topic": "prices", "user": 5}""");
        Assert.Equal(("hi", "prices"), (message.Text, message.Topic));
    }

    /// <summary>Ignoring a misspelt field would send the message without its topic or key.</summary>
    [Theory]
    [InlineData("""{"text": "hi", "Topic": "prices"}""", "Unknown field \"Topic\". Did you mean topic?")]
    [InlineData("""{"text": "hi", "topic": "prices", "kye": "EUR"}""", "Did you mean key?")]
    public void Misspelt_field_is_rejected_with_a_suggestion(string body, string expected) => Assert.Equal(
        expected, Assert.Throws<ArgumentException>(() => Read(body)).Message[^expected.Length..]);

    [Fact]
    public void Body_with_both_a_text_and_a_json_field_is_rejected() => Assert.Contains(
        "both text and JSON", Assert.Throws<ArgumentException>(() => Read("""{"text": "hi", "json": 1}""")).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("""["x", "y"]""", "x, y"), InlineData("""["x"]""", "x"), InlineData("[1.50, null, true]", "1.50, true")]
    [InlineData("[]", null), InlineData("[null]", null)]
    public void Array_of_header_values_is_joined_as_in_HTTP(string values, string? joined)
    {
        var message = Read($$"""{"headers": {"a": {{values}}, "b": "z"}, "text": "hi"}""");

        Assert.Equal(joined, message.Headers!.GetValueOrDefault("a"));
        Assert.Equal(("z", "hi"), (message.Headers!["b"], message.Text));
    }

    [Theory]
    [InlineData("[[]]"), InlineData("[{}]")]
    public void Nested_header_value_is_refused(string values) =>
        Assert.Throws<ArgumentException>(() => Read($$"""{"headers": {"a": {{values}} }, "text": "hi"}"""));

    private static OutgoingMessage Read(string body) =>
        PostedMessageParser.Read(new ReadOnlySequence<byte>(Encoding.UTF8.GetBytes(body)), 64);
}
