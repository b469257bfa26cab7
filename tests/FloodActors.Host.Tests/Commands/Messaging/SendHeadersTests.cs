using System.Net;
using FloodActors.Host.Tests.Http;

namespace FloodActors.Host.Tests.Messaging;

[Trait("Tier", "Integration")]
public sealed class SendHeadersTests
{
    [Fact]
    public async Task Send_and_the_HTTP_API_carry_headers_and_refuse_invalid_ones()
    {
        await using var node = await NodeProcess.Start("a", "--http", "127.0.0.1:0");
        await using var receiver = await NodeProcess.Start("b", "--peer", node.Address);
        using var http = await NodeHttpApiHelpers.Client(node);
        var token = new string('x', 8000);
        var (large, small) = ($$"""{"token":"{{token}}","q":"a=b"}""", """{"q":"a=b"}""");
        const string keyed = "\"topic\": \"t\", \"key\": \"k\"";
        var count = 0;
        async Task Expect(string headers)
        {
            await receiver.Until("the message has arrived", () => receiver.Count("message") > count);
            Assert.Equal(headers, $"{receiver.Of("message").ElementAt(count++).Json!.Value.GetProperty("headers")}");
        }
        async Task<HttpStatusCode> Post(string fields, string headers) =>
            (await NodeHttpApiHelpers.Post(http, $$"""{"headers": {{headers}}, {{fields}}}""")).StatusCode;

        foreach (var (fields, headers, expected) in new[]
        {
            ("\"text\": \"plain\"", large, large), ("\"topic\": \"t\", \"json\": 1", large, large),
            ($"{keyed}, \"text\": \"v\"", small, small), ($"{keyed}, \"removed\": true", small, small),
            ("\"json\": 2", """{"n": 1.50, "b": true, "none": null}""", """{"n":"1.50","b":"true"}"""),
        })
        {
            Assert.Equal(HttpStatusCode.OK, await Post(fields, headers));
            await Expect(expected);
        }
        foreach (var invalid in new[] { "[]", """{"a": {}}""", """{"": "v"}""", """{"a": "\n"}""" })
            Assert.Equal(HttpStatusCode.BadRequest, await Post("\"json\": 3", invalid));
        Assert.Equal(
            HttpStatusCode.RequestEntityTooLarge, await Post("\"json\": 3", $$"""{"{{token}}":"{{token}}"}"""));
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, await Post($"{keyed}, \"json\": 3", large));

        var (exitCode, _, error) = await CliProcessRunner.Run(
            "send", "--peer", node.Address, "--timeout", $"{TestTimeouts.Seconds}", "--header", $"token={token}",
            "--header", "q=a=b", "hello");
        Assert.Equal((0, ""), (exitCode, error));
        await Expect(large);
        (exitCode, _, error) = await CliProcessRunner.Run("send", "--peer", node.Address, "--header", "tenant", "hi");
        Assert.Equal(2, exitCode);
        Assert.Contains("write NAME=VALUE", error);
    }
}
