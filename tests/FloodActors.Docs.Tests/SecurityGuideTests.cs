using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Docs.Tests;

/// <summary>Applies the steps of the security guide, one at a time, to the programs of the Akka.NET guide.</summary>
[Trait("Tier", "Integration")]
public sealed class SecurityGuideTests : InFolder
{
    private const string Page = "docs/guides/security.md";
    private const string Registration = ".WithClusteredFlood(builder.Configuration.GetSection(\"Flood\"))";
    private const string Import = "using FloodActors.Hosting;";
    private const string Scheme = "akka.ssl.tcp://";

    [ToolTheory("openssl", needsLinux: true)]
    [InlineData(0), InlineData(1)]
    public async Task Program_names_each_missing_step_and_then_joins_its_cluster_with_TLS(int program)
    {
        var page = File.ReadAllText(Repository.PathOf(Page));
        Assert.All([Registration, Import, Scheme], step => Assert.Contains(step, page));
        var start = new ProcessStartInfo("bash", ["-ec", FirstBlock("sh")]) { WorkingDirectory = Folder };
        await using (var openssl = new ChildProcess(start, _ => { })) Assert.Equal(0, await openssl.WaitForExitAsync());
        var blocks = MarkdownPageReader.Blocks("docs/guides/akka.md");

        if (program == 0)
        {
            Assert.Contains("call WithClusteredFlood", $"{await Record.ExceptionAsync(RunAsync)}");
            Replace(".WithFloodPubSub()", $"{Registration}.WithFloodPubSub()");
            Replace("using FloodActors.PubSub;", $"{Import}\nusing FloodActors.PubSub;");
        }
        Assert.Contains($"begins with {Scheme}", $"{await Record.ExceptionAsync(RunAsync)}");
        Replace("akka.tcp://", Scheme);
        await RunAsync();

        void Replace(string text, string with) =>
            blocks = [.. blocks.Select(block => block with { Text = block.Text.Replace(text, with) })];

        Task RunAsync()
        {
            var example = DocExampleProgram.Assemble(blocks)[program];
            example.Settings.Add(FirstBlock("json").Replace("/tls/", $"{Folder}/"));
            return Task.Run(() => DocExampleRunner.RunAsync(example, AssertJoinsWithTlsAsync));
        }
    }

    private static string FirstBlock(string language) =>
        MarkdownPageReader.Blocks(Page).First(block => block.Language == language).Text;

    private static Task AssertJoinsWithTlsAsync(IHost host)
    {
        var cluster = Akka.Cluster.Cluster.Get(host.Services.GetRequiredService<ActorSystem>());
        Assert.StartsWith(Scheme, $"{cluster.SelfAddress}");
        return Eventually.Holds(() => cluster.SelfMember.Status == MemberStatus.Up, "the member is up");
    }
}
