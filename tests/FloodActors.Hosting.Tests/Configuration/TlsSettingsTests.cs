using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

/// <summary>Mutual TLS from the section <c>Flood:Tls</c>.</summary>
public sealed partial class TlsSettingsTests : InFolder, IAsyncLifetime
{
    private const string Password = " 'open\\sesame\" ";

    private readonly TestAuthority _ours = new();
    private readonly TestAuthority _theirs = new();
    private readonly LogCollector _log = new();
    private readonly List<IHost> _hosts = [];

    public Task InitializeAsync()
    {
        _ours.Write(At("node"), _ours.Issue("node"));
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(host => ((IAsyncDisposable)host).DisposeAsync().AsTask()));
    }

    [Theory]
    [InlineData("PFX"), InlineData("encrypted key"), InlineData("one UTF-16 file")]
    public async Task Node_with_PEM_files_links_with_another_format(string format)
    {
        var own = _ours.Issue("other");
        _ours.Write(At("other"), own);
        var (certificate, key) = (At("other/tls.crt"), At("other/tls.key"));
        if (format == "PFX") File.WriteAllBytes(certificate, Pfx(own));
        else if (format == "encrypted key")
            File.WriteAllText(key, own.GetECDsaPrivateKey()!.ExportEncryptedPkcs8PrivateKeyPem(
                Password, new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000)));
        else File.WriteAllText(certificate, File.ReadAllText(key) + File.ReadAllText(certificate), Encoding.Unicode);

        var other = await StartAsync(
            "other", [$"Tls:Password={Password}", $"Tls:Key={(format == "encrypted key" ? key : "")}"]);

        await LinkAsync(other, await StartAsync("node"));
    }

    [Theory]
    [InlineData("none", "sent no certificate")]
    [InlineData("foreign", "PartialChain"), InlineData("expired", "NotTimeValid")]
    public async Task Client_without_a_valid_certificate_is_refused(string kind, string reason)
    {
        var node = await StartAsync("node");
        using var client = await ConnectAsync(node);
        await using var tls = new SslStream(client.GetStream(), false, (_, _, _, _) => true);
        // With TLS 1.3, a client notices the refusal only when it reads.
        var refusal = await Record.ExceptionAsync(async () =>
        {
            await tls.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions { ClientCertificateContext = InvalidCertificate(kind) });
            await tls.ReadExactlyAsync(new byte[1]);
        });
        Assert.True(refusal is IOException or AuthenticationException, $"{refusal}");
        Assert.Contains(reason, await _log.ExpectAsync("was rejected"));
    }

    [Theory]
    [InlineData("foreign", "PartialChain"), InlineData("expired", "NotTimeValid")]
    public async Task Server_without_a_valid_certificate_is_refused(string kind, string reason)
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        await StartAsync("node", [$"Peers={server.LocalEndpoint}"]);
        var options = new SslServerAuthenticationOptions { ServerCertificateContext = InvalidCertificate(kind) };
        await Eventually.HoldsAsync(
            async () =>
            {
                using var client = await server.AcceptTcpClientAsync().WaitAsync(Eventually.DefaultTimeout);
                await using var tls = new SslStream(client.GetStream());
                await Assert.ThrowsAnyAsync<Exception>(async () =>
                {
                    await tls.AuthenticateAsServerAsync(options);
                    await tls.ReadExactlyAsync(new byte[1]);
                });
                return _log.Warnings.Any(line => line.Contains(reason));
            },
            "the node logs why it refuses the server");
    }

    [Fact]
    public async Task Host_name_is_checked_on_request()
    {
        await StartAsync(
            "node", [$"Peers={TestHostHelpers.AddressOf(await StartAsync("node"))}"],
            "akka.remote.dot-netty.tcp.ssl.validate-certificate-hostname = on");
        await _log.ExpectAsync("RemoteCertificateNameMismatch");
    }

    [Fact]
    public async Task Other_clients_of_the_process_do_not_trust_the_authority()
    {
        using var client = await ConnectAsync(await StartAsync("node"));
        await using var tls = new SslStream(client.GetStream());
        var error = await Assert.ThrowsAsync<AuthenticationException>(() => tls.AuthenticateAsClientAsync("node"));
        Assert.Contains("Chain", error.GetBaseException().Message);
    }

    [UnixFact]
    [Trait("Tier", "Integration")]
    public async Task Authority_is_replaced_through_the_symbolic_links_of_a_Kubernetes_secret()
    {
        Directory.CreateDirectory(At("secret"));
        foreach (var file in new[] { "tls.crt", "tls.key", "ca.crt" })
            File.CreateSymbolicLink(At($"secret/{file}"), $"..data/{file}");
        Mount("node");
        var node = await StartAsync("secret");
        _ours.Write(At("old-both"), _ours.Issue("old"), _theirs);
        _theirs.Write(At("new-both"), _theirs.Issue("new"), _ours);
        _theirs.Write(At("new"), _theirs.Issue("new"));

        Mount("old-both");
        await LinkAsync(await StartAsync("new-both"), node);
        Mount("new");
        await LinkAsync(node, await StartAsync("new"));
        _ = FloodOf(node).ConnectAsync(TestHostHelpers.AddressOf(await StartAsync("old-both")));

        await Eventually.Holds(
            () => _log.Warnings.Any(line => line.Contains("'CN=old'") && line.Contains(At("secret/ca.crt"))),
            "the old authority is refused");
        Assert.Equal(2, (await FloodOf(node).StatsAsync()).Peers);

        void Mount(string version)
        {
            File.Delete(At("secret/..data"));
            Directory.CreateSymbolicLink(At("secret/..data"), At(version));
        }
    }

    [Fact]
    public async Task Unusable_renewal_is_reported_once_and_the_previous_files_stay_in_use()
    {
        var node = await StartAsync("node");
        _ours.Write(At("other"), _ours.Issue("other"));
        File.Move(At("other/tls.key"), At("node/tls.key"), overwrite: true);
        await Eventually.HoldsAsync(
            async () =>
            {
                (await ConnectAsync(node)).Dispose();
                return _log.Warnings.Any(IsReport);
            },
            "the node reads the files again");
        _ours.Write(At("other"), _ours.Issue("other"));
        await LinkAsync(await StartAsync("other"), node);
        Assert.Single(_log.Warnings, IsReport);

        bool IsReport(string line) => line.Contains($"{At("node/tls.key")} is not the key of");
    }

    [Theory]
    [InlineData("node", "Certificate", "absent", "no such file")]
    [InlineData("node", "Certificate", "node/tls.key", "is not a PEM certificate")]
    [InlineData("node", "Certificate", "node.pfx", "password is wrong")]
    [InlineData("node", "Key", "foreign/tls.key", "is not the key of")]
    [InlineData("node", "Authority", "foreign/ca.crt", "is not signed by")]
    [InlineData("node", "Authority", "truncated.crt", "damaged")]
    [InlineData("expired", "Certificate", "expired/tls.crt", "expired at")]
    [InlineData("early", "Certificate", "early/tls.crt", "is not valid until")]
    [InlineData("server", "Certificate", "server/tls.crt", "clientAuth")]
    [InlineData("retired", "Authority", "retired/ca.crt", "expired at")]
    public async Task Unusable_file_fails_the_start_with_its_name(
        string folder, string setting, string file, string reason)
    {
        var retired = new TestAuthority(daysLeft: -1);
        retired.Write(At("retired"), retired.Issue("node"));
        _theirs.Write(At("foreign"), _theirs.Issue("node"));
        _ours.Write(At("expired"), _ours.Issue("node", daysLeft: -1));
        _ours.Write(At("early"), _ours.Issue("node", daysLeft: 400));
        var serverOnly = new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1")], critical: false);
        _ours.Write(At("server"), _ours.Issue("node", extensions: serverOnly));
        File.WriteAllBytes(At("node.pfx"), Pfx(_ours.Issue("node")));
        File.WriteAllText(
            At("truncated.crt"), File.ReadAllText(At("node/ca.crt")) + _theirs.Root.ExportCertificatePem()[..100]);

        var error = await Assert.ThrowsAsync<FloodConfigurationException>(
            () => StartAsync(folder, [$"Tls:{setting}={At(file)}", "Tls:Password=sesame"]));

        Assert.Contains(At(file), error.Message);
        Assert.Contains(reason, error.Message);
        Assert.DoesNotContain("sesame", $"{error}");
    }

    [Theory]
    [InlineData("flood.tls.authority = \"\"", "flood.tls.authority is not set")]
    [InlineData("flood.tls.certificate = \"\"", "flood.tls.certificate is not set")]
    [InlineData("flood.tls = on", "must be a section")]
    [InlineData("flood.tls.key = \"-----BEGIN sesame\"", "not its contents")]
    [InlineData("flood.tls.pasword = sesame", "Did you mean")]
    [InlineData("flood.tls.password = sesame\nakka.log-config-on-start = on", "would log")]
    [InlineData("akka.remote.dot-netty.tcp.flood.sockets = off", "sockets = on")]
    [InlineData(
        "akka.remote.dot-netty.tcp.transport-class = \"Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote\"",
        "needs the FloodActors transport")]
    public async Task Setting_that_would_disable_TLS_or_reveal_a_secret_fails_the_start(string hocon, string reason)
    {
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(
            () => StartAsync("node", ["Hardened=false"], hocon));
        Assert.Contains(reason, error.Message);
        Assert.DoesNotContain("sesame", $"{error}");
    }

    [Fact]
    public async Task Named_flood_cannot_have_its_own_certificate()
    {
        var node = await StartAsync("node", ["Instances:news:Tls:Certificate=a", "Instances:news:Tls:Authority=b"]);
        var error = Assert.Throws<FloodConfigurationException>(
            () => node.Services.GetRequiredKeyedService<Flood>("news"));
        Assert.Contains("share one port", error.Message);
    }

    [Fact]
    public async Task Warning_about_an_erased_password_hides_it()
    {
        await StartAsync("node", ["Tls:Password=sesame", "Tls:Password="]);
        Assert.DoesNotContain("sesame", await _log.ExpectAsync("Tls:Password"));
    }

    [Fact]
    public async Task Isolated_node_needs_no_files() =>
        Assert.False(FloodOf(await StartAsync("absent", ["Isolated=true"])).Completion.IsCompleted);

    private static Flood FloodOf(IHost host) => host.Services.GetRequiredService<Flood>();

    private static async Task LinkAsync(IHost from, IHost to) => Assert.IsType<Connected>(
        await FloodOf(from).ConnectAsync($"akka.ssl.tcp://flood@{TestHostHelpers.AddressOf(to)}")
            .WaitAsync(Eventually.DefaultTimeout));

    private static async Task<TcpClient> ConnectAsync(IHost node)
    {
        var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(TestHostHelpers.AddressOf(node)));
        return client;
    }

    private string At(string name) => Path.GetFullPath(name, Folder);

    private byte[] Pfx(X509Certificate2 own) =>
        new X509Certificate2Collection { own, X509CertificateLoader.LoadCertificate(_ours.Intermediate.RawData) }
            .Export(X509ContentType.Pfx, Password)!;

    private SslStreamCertificateContext? InvalidCertificate(string kind)
    {
        if (kind == "none") return null;
        var (issuer, daysLeft) = kind == "expired" ? (_ours, -1) : (_theirs, 10);
        var own = X509CertificateLoader.LoadPkcs12(issuer.Issue(kind, daysLeft).Export(X509ContentType.Pfx), null);
        return SslStreamCertificateContext.Create(own, [issuer.Intermediate], offline: true);
    }

    /// <summary>Starts a node with the files of a folder. Each setting overrides the earlier ones.</summary>
    private async Task<IHost> StartAsync(string folder, string[]? settings = null, string hocon = "")
    {
        var builder = TestHostBuilder.Create(_log);
        string[] all =
        [
            $"Tls:Certificate={At(folder)}/tls.crt", $"Tls:Key={At(folder)}/tls.key",
            $"Tls:Authority={At(folder)}/ca.crt", "PeerTimeout=2m", .. settings ?? [],
        ];
        foreach (var setting in all) builder.Configuration.AddCommandLine([$"Flood:{setting}"]);
        builder.Services.AddFloodNode(
            builder.Configuration.GetSection("Flood"),
            configureAkka: hocon is "" ? null : akka => akka.AddHocon(hocon, HoconAddMode.Prepend));
        var host = builder.Build();
        _hosts.Add(host);
        await host.StartAsync();
        return host;
    }
}
