using System.Diagnostics;
using System.Net;
using static FloodActors.Host.Tests.Http.NodeHttpApiHelpers;

namespace FloodActors.Host.Tests.Http;

/// <summary>Tests a node behind nginx with default settings, under a path of a public host name.</summary>
[Trait("Tier", "Integration")]
public sealed class ProxyTests : InFolder
{
    [ToolFact("nginx")]
    public async Task Dashboard_event_stream_and_posts_work_behind_a_reverse_proxy()
    {
        using var file = new TempConfigFile("""flood-http.public-hosts = ["flood.example.org"]""");
        await using var node = await NodeProcess.Start("node", "--config", file.Path, "--http", "127.0.0.1:0");
        using var direct = await Client(node);
        var port = FreePort.Next();
        using var proxy = await Start(port, direct.BaseAddress!);
        try
        {
            using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}/status/") };
            http.DefaultRequestHeaders.Host = "flood.example.org";
            await node.Until("the proxy answers", async () =>
            {
                try
                {
                    return (await http.GetStringAsync("")).Contains("<title>flood</title>", StringComparison.Ordinal);
                }
                catch (HttpRequestException e) when (e.StatusCode is null)
                {
                    return false;
                }
            });
            // The proxy must not buffer the first event.
            using var stream = new StreamReader(await http.GetStreamAsync("api/page"));
            Assert.Equal("event: history", await stream.ReadLineAsync());

            using (var own = await Post(http, """{"text":"from the page"}""", "http://flood.example.org"))
                Assert.Equal(HttpStatusCode.OK, own.StatusCode);
            using (var foreign = await Post(http, """{"text":"from elsewhere"}""", "http://evil.example"))
                Assert.Equal(HttpStatusCode.Forbidden, foreign.StatusCode);
        }
        finally
        {
            proxy.Kill(entireProcessTree: true);
            await proxy.WaitForExitAsync();
        }
    }

    [ToolFact("nginx")]
    public async Task Dashboard_and_CLI_queries_require_the_password_of_the_proxy()
    {
        await using var node = await NodeProcess.Start("node", "--http", "127.0.0.1:0");
        using var direct = await Client(node);
        var users = Path.Combine(Folder, "users");
        await File.WriteAllTextAsync(users, "ops:{PLAIN}secret\n");
        var port = FreePort.Next();
        using var proxy = await Start(port, direct.BaseAddress!, $"auth_basic flood; auth_basic_user_file {users};");
        try
        {
            using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}/status/") };
            var answer = HttpStatusCode.OK;
            await node.Until("the proxy answers", async () =>
            {
                try
                {
                    using var page = await http.GetAsync("");
                    answer = page.StatusCode;
                    return true;
                }
                catch (HttpRequestException)
                {
                    return false;
                }
            });
            Assert.Equal(HttpStatusCode.Unauthorized, answer);

            var (exitCode, said, _) = await CliProcessRunner.Run(
                "stats", "--node", $"http://ops:secret@127.0.0.1:{port}/status");
            Assert.Equal(0, exitCode);
            Assert.StartsWith("peers", said, StringComparison.Ordinal);
            (exitCode, _, var error) = await CliProcessRunner.Run(
                "stats", "--node", $"http://ops:secrets@127.0.0.1:{port}/status");
            Assert.Equal(1, exitCode);
            Assert.DoesNotContain("secrets", error, StringComparison.Ordinal);
        }
        finally
        {
            proxy.Kill(entireProcessTree: true);
            await proxy.WaitForExitAsync();
        }
    }

    private async Task<Process> Start(int port, Uri node, string more = "")
    {
        var configuration = Path.Combine(Folder, "nginx.conf");
        await File.WriteAllTextAsync(configuration, $$"""
            daemon off;
            master_process off;
            pid {{Folder}}/pid;
            error_log stderr;
            events {}
            http {
              access_log off;
              client_body_temp_path {{Folder}}/body;
              proxy_temp_path {{Folder}}/proxy;
              fastcgi_temp_path {{Folder}}/fastcgi;
              uwsgi_temp_path {{Folder}}/uwsgi;
              scgi_temp_path {{Folder}}/scgi;
              server {
                listen 127.0.0.1:{{port}};
                {{more}}
                location /status/ { proxy_pass {{node.GetLeftPart(UriPartial.Authority)}}/; }
              }
            }
            """);
        string[] arguments = ["-p", Folder, "-c", configuration];
        return Process.Start(new ProcessStartInfo(ExternalProgramLocator.Find("nginx")!, arguments)
        {
            RedirectStandardError = true,
        })!;
    }
}
