using System.Text;
using FloodActors.AspNetCore;

namespace FloodActors.Host.Tests.Http;

public sealed class PostedBodyEncodingTests
{
    private const string Body = "{\r\n\"text\": \"grüße\"\r\n}\r\n";

    [Fact]
    public void UTF8_body_with_a_mark_and_Windows_line_ends_is_read() =>
        Assert.Equal("grüße", PostedMessageParser.Read(new(Encoding.UTF8.GetBytes($"\uFEFF{Body}")), 64).Text);

    [Theory]
    [InlineData("latin1", Body), InlineData("utf-16", $"\uFEFF{Body}"), InlineData("utf-16", """{"text": "a"}""")]
    [InlineData("latin1", """{"topic": "names", "json": {"name": "Zoë"}}""")]
    public void Body_in_another_encoding_is_rejected_with_the_cause(string encoding, string body) => Assert.StartsWith(
        "The body is not UTF-8",
        Assert.Throws<ArgumentException>(
            () => PostedMessageParser.Read(new(Encoding.GetEncoding(encoding).GetBytes(body)), 64)).Message);
}
