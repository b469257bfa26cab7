using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using FloodActors.AspNetCore;
using FloodActors.Host.Http;
using Xunit.Abstractions;

namespace FloodActors.Host.Tests;

/// <summary>Tests the limits on the resources that HTTP clients can consume.</summary>
[Trait("Tier", "Integration")]
public sealed class HttpAttackTests(ITestOutputHelper output)
{
    private const int MiB = 1 << 20;

    [Fact]
    public async Task Unfinished_bodies_stay_within_the_documented_memory_and_do_not_block_other_clients()
    {
        const int Attackers = 40;
        const int Size = 12 * MiB;
        await using var node = await NodeProcess.Start("a", "--http", "127.0.0.1:0");
        using var http = await Client(node);
        using (var warm = await Post(http, "warm")) Assert.Equal(HttpStatusCode.OK, warm.StatusCode);
        var before = node.Memory("VmRSS");

        var clients = new List<TcpClient>();
        try
        {
            var part = Enumerable.Repeat((byte)'x', MiB).ToArray();
            for (var i = 0; i < Attackers; i++)
            {
                var client = new TcpClient();
                clients.Add(client);
                await client.ConnectAsync(http.BaseAddress!.Host, http.BaseAddress.Port);
                await client.GetStream().WriteAsync(Head(http, Size));
                await client.GetStream().WriteAsync("{\"text\":\""u8.ToArray());
                // The node may close the connection before the whole body is sent.
                for (var sent = 0; sent < Size - (2 * MiB) && client.Connected; sent += MiB)
                    if (!await TryWrite(client, part)) break;
            }
            using var honest = await Post(http, "honest");
            Assert.Equal(HttpStatusCode.OK, honest.StatusCode);
            var peak = node.Memory("VmHWM") - before;
            // The formula in docs/internals/memory.md: the body budget, plus two connection buffers per client.
            var formula = (6 * 16) + ((Attackers + 1) * 128 / 1024);
            output.WriteLine($"{Attackers} unfinished bodies of {Size / MiB} MiB: {peak:n0} MiB; allowed {formula}");
            Assert.InRange(peak, 0, formula);
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
        }
    }

    [Fact]
    public async Task Oldest_unfinished_request_body_is_evicted_when_the_shared_memory_limit_is_reached()
    {
        var pool = new RequestBodyPool(2 * RequestBodyPool.SegmentSize);
        var (slow, late) = (new Pipe(), new Pipe());
        using var first = new BufferedRequestBody(pool, slow.Reader);
        using var second = new BufferedRequestBody(pool, late.Reader);
        var reading = first.ReadAsync(CancellationToken.None);
        await slow.Writer.WriteAsync(new byte[RequestBodyPool.SegmentSize + 1]);
        await late.Writer.WriteAsync("whole"u8.ToArray());
        await late.Writer.CompleteAsync();
        Assert.True(await second.ReadAsync(CancellationToken.None));
        Assert.False(await reading);
        Assert.Equal("whole", Encoding.UTF8.GetString(second.Bytes));
        Assert.Equal(RequestBodyPool.SegmentSize, pool.Budget.Used);
        second.Dispose();
        Assert.Equal(0, pool.Budget.Used);
    }

    [Fact]
    public async Task Slow_or_oversized_body_is_rejected_with_the_name_of_the_limit()
    {
        using var file = new TempConfigFile("flood-http { body-timeout = 300ms, body-bytes = 64 KiB }");
        await using var node = await NodeProcess.Start("a", "--http", "127.0.0.1:0", "--config", file.Path);
        using var http = await Client(node);
        using var client = new TcpClient();
        await client.ConnectAsync(http.BaseAddress!.Host, http.BaseAddress.Port);
        await client.GetStream().WriteAsync(Head(http, 1000));
        await client.GetStream().WriteAsync("{\"text\":"u8.ToArray());
        var late = await ReadResponse(client);
        Assert.StartsWith("HTTP/1.1 408 ", late, StringComparison.Ordinal);
        Assert.Contains("flood-http.body-timeout", late, StringComparison.Ordinal);

        using var large = await Post(http, new string('x', 65 << 10));
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, large.StatusCode);
        Assert.Contains("flood-http.body-bytes", await large.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Event_stream_clients_beyond_the_limit_are_refused_until_one_disconnects()
    {
        using var file = new TempConfigFile("flood-http.max-followers = 2");
        await using var node = await NodeProcess.Start("a", "--http", "127.0.0.1:0", "--config", file.Path);
        using var http = await Client(node);
        var events = await http.GetAsync("/api/events", HttpCompletionOption.ResponseHeadersRead);
        using var page = await http.GetAsync("/api/page", HttpCompletionOption.ResponseHeadersRead);
        using (var third = await http.GetAsync("/api/page", HttpCompletionOption.ResponseHeadersRead))
        {
            Assert.Equal(HttpStatusCode.ServiceUnavailable, third.StatusCode);
            var reason = await third.Content.ReadAsStringAsync();
            Assert.Contains("flood-http.max-followers", reason, StringComparison.Ordinal);
        }
        events.Dispose();
        await node.Until("a new event stream client is accepted", async () =>
        {
            using var next = await http.GetAsync("/api/page", HttpCompletionOption.ResponseHeadersRead);
            return next.StatusCode == HttpStatusCode.OK;
        });
    }

    [Theory]
    [InlineData("body-byte = 1", "flood-http.body-byte is not a setting")]
    [InlineData("body-bytes = 1 KiB", "flood-http.body-bytes = 1 KiB is wrong: it must be a size from 64 KiB to 1 TiB")]
    [InlineData("body-timeout = soon", "flood-http.body-timeout = soon is wrong: it must be a duration")]
    [InlineData("max-followers = 0", "flood-http.max-followers = 0 is wrong: it must be a whole number from 1 to 1000")]
    [InlineData("max-connections = x", "flood-http.max-connections = x is wrong: it must be a whole number")]
    public async Task Invalid_HTTP_setting_fails_with_a_one_line_error(string setting, string expected)
    {
        using var file = new TempConfigFile($"flood-http {{ {setting} }}");
        var (exitCode, _, error) = await CliProcessRunner.Run("--http", "127.0.0.1:0", "--config", file.Path);
        Assert.Equal(2, exitCode);
        Assert.StartsWith($"flood: {expected}", error, StringComparison.Ordinal);
        Assert.Single(error.Trim().Split('\n'));
    }

    private static async Task<HttpClient> Client(NodeProcess node)
    {
        await node.Until("the node serves HTTP", () => node.Count("serving") == 1);
        var url = node.Of("serving").Single().Json!.Value.GetProperty("url").GetString()!;
        return new HttpClient { BaseAddress = new Uri(url) };
    }

    private static Task<HttpResponseMessage> Post(HttpClient http, string text)
    {
        var json = JsonSerializer.Serialize(new { text });
        var content = new StringContent(json, new MediaTypeHeaderValue("application/json"));
        return http.PostAsync("/api/messages", content);
    }

    private static byte[] Head(HttpClient http, int length) => Encoding.ASCII.GetBytes(string.Create(
        CultureInfo.InvariantCulture,
        $"POST /api/messages HTTP/1.1\r\nHost: {http.BaseAddress!.Authority}\r\n"
        + $"Content-Type: application/json\r\nContent-Length: {length}\r\n\r\n"));

    private static async Task<bool> TryWrite(TcpClient client, byte[] bytes)
    {
        try
        {
            await client.GetStream().WriteAsync(bytes);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private static async Task<string> ReadResponse(TcpClient client)
    {
        var answer = new StringBuilder();
        var buffer = new byte[4096];
        // The node closes the connection after the response.
        while (await client.GetStream().ReadAsync(buffer) is > 0 and var count)
            answer.Append(Encoding.UTF8.GetString(buffer, 0, count));
        return answer.ToString();
    }
}
