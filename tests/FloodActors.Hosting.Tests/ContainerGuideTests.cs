using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Akka.Remote.Transport.DotNetty;
using k8s;
using k8s.Models;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Tests;

/// <summary>The setup of docs/guides/containers.md, and those of its promises that need no DNS server.</summary>
public sealed class ContainerGuideTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly int _seedPort = FreePort.Next();
    private readonly LogCollector _log = new();

    private string[] AsSeed => [$"Flood:Port={_seedPort}", "Flood:AloneAfter=100ms"];

    public void Dispose()
    {
        _log.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("deployment.yaml", typeof(V1Deployment)), InlineData("statefulset.yaml", typeof(V1StatefulSet))]
    public void Template_conforms_to_the_Kubernetes_schema(string file, Type workload) => Assert.Equal(
        [typeof(V1Service), workload, typeof(V1PodDisruptionBudget)],
        KubernetesYaml.LoadAllFromString(
            File.ReadAllText(Repository.PathOf($"deploy/service/{file}")), strict: true)
            .Select(parsed => parsed.GetType()));

    [Theory]
    [InlineData("deployment.yaml"), InlineData("statefulset.yaml")]
    public void Template_gives_the_sample_its_database_from_the_documented_Secret(string file)
    {
        var template = File.ReadAllText(Repository.PathOf($"deploy/service/{file}"));
        var workload = KubernetesYaml.LoadAllFromString(template)[1];
        var pod = (workload as V1Deployment)?.Spec.Template ?? ((V1StatefulSet)workload).Spec.Template;
        var secret = pod.Spec.Containers[0].Env.Single(variable => variable.Name == "ConnectionStrings__Shop")
            .ValueFrom.SecretKeyRef;

        var command = $"kubectl create secret generic {secret.Name} --from-literal={secret.Key}=";
        Assert.Contains(command, template, StringComparison.Ordinal);
        Assert.Contains(command, File.ReadAllText(Repository.PathOf("deploy/README.md")), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("deployment.yaml"), InlineData("statefulset.yaml")]
    public void Template_meets_restricted_Pod_Security_and_requests_resources(string file)
    {
        var template = File.ReadAllText(Repository.PathOf($"deploy/service/{file}"));
        var workload = KubernetesYaml.LoadAllFromString(template)[1];
        var pod = ((workload as V1Deployment)?.Spec.Template ?? ((V1StatefulSet)workload).Spec.Template).Spec;
        var container = Assert.Single(pod.Containers);

        Assert.True(pod.SecurityContext.RunAsNonRoot);
        Assert.Equal("RuntimeDefault", pod.SecurityContext.SeccompProfile.Type);
        Assert.False(container.SecurityContext.AllowPrivilegeEscalation);
        Assert.Equal(["ALL"], container.SecurityContext.Capabilities.Drop);
        Assert.Equal(["cpu", "memory"], container.Resources.Requests.Keys);
    }

    [Theory]
    [InlineData("deploy/service/statefulset.yaml"), InlineData("deploy/README.md")]
    [InlineData("docs/guides/containers.md")]
    public void File_that_relies_on_minReadySeconds_of_a_StatefulSet_names_the_Kubernetes_version(string file) =>
        Assert.Matches(@"Kubernetes\s1\.34", File.ReadAllText(Repository.PathOf(file)));

    [Fact]
    public async Task Replica_is_ready_after_its_sync_and_stays_ready_when_its_only_peer_leaves()
    {
        await using var replica = await StartAsync("replica");
        Assert.False(await IsReadyAsync(replica));
        await using var seed = await StartAsync("seed", AsSeed);
        await Eventually.HoldsAsync(() => IsReadyAsync(replica), "the replica is ready");
        await seed.StopAsync();
        await Eventually.HoldsAsync(async () => (await FloodOf(replica).StatsAsync()).Peers == 0, "the seed has left");
        Assert.Equal(HealthStatus.Healthy, (await TestHostHelpers.Health(replica)).Ready);
        await replica.StopAsync();
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Without_a_peer_a_former_member_resumes_its_singleton_and_a_new_node_waits_for_AloneAfter()
    {
        await using (var seed = await StartAsync("seed", AsSeed))
        await using (var earlier = await StartAsync("member"))
        {
            Assert.True(await IsCaughtUpWhenSingletonRunsAsync(earlier));
            await earlier.StopAsync();
            await seed.StopAsync();
        }
        // A group waits 30 s for absent peers.
        await using var newcomer = await StartAsync("newcomer", "Flood:AloneAfter=34s");
        var newcomerRun = IsCaughtUpWhenSingletonRunsAsync(newcomer);
        await using var member = await StartAsync("member");
        Assert.False(await IsCaughtUpWhenSingletonRunsAsync(member));
        Assert.True(await newcomerRun);
        await Task.WhenAll(newcomer.StopAsync(), member.StopAsync());
    }

    [Fact]
    public async Task End_of_a_killed_peers_second_connection_is_not_logged_as_an_error()
    {
        await using var node = await StartAsync("seed", AsSeed);
        var type = typeof(DotNettySslSetup).Assembly.GetType("Akka.Remote.EndpointDisassociatedException", true)!;
        var log = node.Services.GetRequiredService<ActorSystem>().Log;
        log.Error((Exception)Activator.CreateInstance(type, "Disassociated")!, "Disassociated");
        log.Error(new InvalidOperationException(), "Another failure");
        await _log.ExpectAsync("Another failure");
        Assert.Single(_log.Warnings);
        await node.StopAsync();
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Killed_peer_causes_one_warning()
    {
        var port = FreePort.Next();
        using var proxy = new TcpProxy(port);
        var seeds = $"Flood:Seeds=127.0.0.1:{proxy.Port}";
        await using var seed = await StartAsync(
            "seed", seeds, $"Flood:Port={port}", $"Flood:PublicPort={proxy.Port}", "Flood:AloneAfter=100ms",
            "Logging:LogLevel:Default=None");
        await using var replica = await StartAsync("replica", seeds);
        await FloodOf(replica).WhenCaughtUpAsync().WaitAsync(Eventually.DefaultTimeout);
        // The proxy closes the connection without a goodbye, as the operating system does after a kill.
        proxy.Cut();
        await seed.StopAsync();
        await _log.ExpectAsync("is unreachable; retrying");
        Assert.Single(_log.Warnings);
        await replica.StopAsync();
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Node_that_only_accepts_links_warns_of_a_killed_peer()
    {
        var port = FreePort.Next();
        using var proxy = new TcpProxy(port);
        await using var hub = await StartAsync(
            "hub", "Flood:Seeds=", $"Flood:Port={port}", $"Flood:PublicPort={proxy.Port}");
        await using var spoke = await StartAsync(
            "spoke", "Flood:Seeds=", $"Flood:Peers=127.0.0.1:{proxy.Port}", "Logging:LogLevel:Default=None");
        await FloodOf(hub).WhenConnectedAsync(1).WaitAsync(Eventually.DefaultTimeout);
        proxy.Cut();
        await Eventually.Holds(() => _log.Warnings.Any(line => line.Contains("Disassociated")), "the hub warns");
        await Task.WhenAll(spoke.StopAsync(), hub.StopAsync());
    }

    [Fact]
    public async Task First_scrape_has_the_gauges_and_the_series_of_a_peer_end_when_it_leaves()
    {
        await using var node = await DashboardTestApp.StartAsync("scraped", hasStore: false);
        Assert.Contains("flood_peers{", await ScrapeAsync(), StringComparison.Ordinal);
        await using (var peer = await DashboardTestApp.StartAsync("replaced", hasStore: false))
        {
            await peer.Flood.ConnectAsync(TestHostHelpers.AddressOf(node.App));
            await Eventually.HoldsAsync(() => HasAsync("flood_peer=\"replaced\",le="), "the peer has a histogram");
        }
        await Eventually.HoldsAsync(async () => !await HasAsync("\"replaced\""), "the peer's series have ended");

        Task<string> ScrapeAsync() => node.Http.GetStringAsync(new Uri("../metrics", UriKind.Relative));

        async Task<bool> HasAsync(string text) => (await ScrapeAsync()).Contains(text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task TLS_from_settings_links_with_TLS_in_code(bool codeDials)
    {
        var (certificate, authority) = CreateCertificates("ours");
        await using var code = await StartWithTlsAsync("code", certificate, authority, "Flood:Seeds=");
        await using var files = await StartAsync("files", $"Flood:{certificate}", $"Flood:{authority}", "Flood:Seeds=");
        var (from, to) = codeDials ? (code, files) : (files, code);
        Assert.IsType<Connected>(
            await FloodOf(from).ConnectAsync(TestHostHelpers.AddressOf(to)).WaitAsync(Eventually.DefaultTimeout));
        await Task.WhenAll(code.StopAsync(), files.StopAsync());
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task TLS_admits_only_certificates_of_the_given_authority()
    {
        var (ours, theirs) = (CreateCertificates("ours"), CreateCertificates("theirs"));
        await using var seed = await StartWithTlsAsync("seed", [ours.Certificate, ours.Authority, .. AsSeed]);
        await using var replica = await StartWithTlsAsync("replica", ours.Certificate, ours.Authority);
        await FloodOf(seed).WhenConnectedAsync().WaitAsync(Eventually.DefaultTimeout);
        await using var stranger = await StartWithTlsAsync("stranger", theirs.Certificate, ours.Authority);
        await _log.ExpectAsync("certificate was rejected");
        Assert.Single(await FloodOf(seed).PeersAsync());
        await Task.WhenAll(stranger.StopAsync(), replica.StopAsync(), seed.StopAsync());
    }

    private static Flood FloodOf(WebApplication app) => app.Services.GetRequiredService<Flood>();

    private static async Task<bool> IsReadyAsync(WebApplication app)
    {
        using var http = new HttpClient();
        using var response = await http.GetAsync(new Uri($"{app.Urls.Single()}/ready"));
        return response.IsSuccessStatusCode;
    }

    private static async Task<bool> IsCaughtUpWhenSingletonRunsAsync(WebApplication app)
    {
        var isCaughtUp = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var task = await FloodOf(app).RunSingletonAsync("poller", async run =>
        {
            isCaughtUp.TrySetResult((await FloodOf(app).StatsAsync()).IsCaughtUp);
            await Task.Delay(Timeout.Infinite, run.Cancellation);
        }).WaitAsync(Eventually.DefaultTimeout);
        return await isCaughtUp.Task.WaitAsync(Eventually.DefaultTimeout);
    }

    private WebApplicationBuilder CreateBuilder(string name, string[] settings)
    {
        var builder = WebApplication.CreateSlimBuilder(
        [
            $"Flood:Seeds=127.0.0.1:{_seedPort}", $"Flood:Store:Path={_folder.PathOf(name)}.db",
            "Flood:PeerTimeout=2m", .. settings,
        ]);
        builder.Logging.ClearProviders().AddProvider(_log);
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        return builder;
    }

    private async Task<WebApplication> StartAsync(string name, params string[] settings)
    {
        var builder = CreateBuilder(name, settings);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood")).AddHealthChecks();
        var app = builder.Build();
        app.MapHealthChecks("/ready", new HealthCheckOptions
        {
            Predicate = check => check.Tags.Contains("ready"),
            ResultStatusCodes = { [HealthStatus.Degraded] = StatusCodes.Status503ServiceUnavailable },
        });
        await app.StartAsync();
        return app;
    }

    private async Task<WebApplication> StartWithTlsAsync(string name, params string[] settings)
    {
        var builder = CreateBuilder(name, settings);
        var tls = builder.Configuration.GetSection("Tls");
        var certificate = X509CertificateLoader.LoadPkcs12FromFile(tls["Certificate"]!, tls["Password"]);
        var authority = X509CertificateLoader.LoadCertificateFromFile(tls["Authority"]!);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood"), configureAkka: akka => akka
            .AddHocon("akka.remote.dot-netty.tcp.enable-ssl = on", HoconAddMode.Prepend)
            .AddSetup(new DotNettySslSetup(
                certificate, suppressValidation: false, requireMutualAuthentication: true, (peer, _, _, _, _) =>
                {
                    using var chain = new X509Chain();
                    chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
                    chain.ChainPolicy.CustomTrustStore.Add(authority);
                    chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
                    chain.ChainPolicy.DisableCertificateDownloads = true;
                    return peer is not null && chain.Build(peer);
                }))).AddHealthChecks();
        var app = builder.Build();
        await app.StartAsync();
        return app;
    }

    /// <summary>Writes a new authority and a certificate that it has signed, and returns their settings.</summary>
    private (string Certificate, string Authority) CreateCertificates(string name)
    {
        using RSA authorityKey = RSA.Create(2048), key = RSA.Create(2048);
        var (now, path) = (DateTimeOffset.UtcNow, _folder.PathOf(name));
        var request = RequestOf(name, authorityKey);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using var authority = request.CreateSelfSigned(now.AddDays(-2), now.AddDays(200));
        using var signed = RequestOf("shop", key).Create(authority, now.AddDays(-1), now.AddDays(100), [1]);
        using var certificate = signed.CopyWithPrivateKey(key);
        File.WriteAllBytes($"{path}.pfx", certificate.Export(X509ContentType.Pfx));
        File.WriteAllText($"{path}.pem", authority.ExportCertificatePem());
        return ($"Tls:Certificate={path}.pfx", $"Tls:Authority={path}.pem");

        static CertificateRequest RequestOf(string name, RSA key) =>
            new($"CN={name}", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
    }
}
