using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using FloodActors.Remoting.Sockets;
using FloodActors.Sections;
using static FloodActors.Tests.TestAuthority;

namespace FloodActors.Hosting.Tests;

// Which peers an authority file admits.
public sealed partial class TlsSettingsTests
{
    [Fact]
    public async Task Nodes_link_with_only_an_intermediate_authority()
    {
        WritePem("node/ca.crt", _ours.Intermediate);
        await LinkAsync(await StartAsync("node"), await StartAsync("node"));
    }

    [Theory]
    [InlineData("below", true, true), InlineData("without its chain", true, true)]
    [InlineData("two levels below", true, true), InlineData("with a reissued intermediate", true, true)]
    [InlineData("sibling", false, true), InlineData("from the root", false, true)]
    [InlineData("foreign", false, false), InlineData("self-signed", false, false)]
    [InlineData("same issuer name", false, false), InlineData("same issuer name, with its chain", false, false)]
    [InlineData("same issuer name, two levels below", false, false), InlineData("issued by a node", false, false)]
    [InlineData("expired", false, false), InlineData("early", false, false), InlineData("wrong usage", false, false)]
    [InlineData("below an expired authority", false, false)]
    public async Task Authority_file_admits_only_valid_certificates_below_it(
        string kind, bool byIntermediate, bool byRoot)
    {
        var issuer = _ours.Intermediate;
        var namesake = Create(issuer.Subject[3..], _theirs.Root, 100, IsAuthority);
        var retired = Create("retired", _ours.Root, -1, IsAuthority);
        var codeSigning = new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.3")], critical: false);
        var chain = kind switch
        {
            "below" => Below(issuer),
            "without its chain" => [_ours.Issue("peer")],
            "two levels below" => Below(_ours.Issue("team", 100, IsAuthority)),
            "with a reissued intermediate" => Below(Create(
                issuer.Subject[3..], _ours.Root, TimeSpan.FromDays(201), TimeSpan.FromDays(200), [IsAuthority],
                issuer.GetECDsaPrivateKey())),
            "sibling" => Below(Create("sibling", _ours.Root, 100, IsAuthority)),
            "from the root" => Below(_ours.Root),
            "foreign" => Below(_theirs.Intermediate),
            "self-signed" => [Create("peer", null, 10)],
            "same issuer name" => [Create("peer", namesake, 10)],
            "same issuer name, with its chain" => Below(namesake),
            "same issuer name, two levels below" => Below(Create("team", namesake, 100, IsAuthority)),
            "issued by a node" => Below(_ours.Issue("node")),
            "expired" => [_ours.Issue("peer", daysLeft: -1)],
            "early" => [_ours.Issue("peer", daysLeft: 400)],
            "wrong usage" => [_ours.Issue("peer", extensions: codeSigning)],
            _ => Below(retired),
        };

        // Beside a root, an intermediate certificate neither narrows nor widens the trust.
        WritePem("node/ca.crt", issuer, retired, _theirs.Intermediate, _ours.Root);
        Assert.Equal((byRoot, byRoot), (await AdmitsAsync(chain, dials: true), await AdmitsAsync(chain, dials: false)));
        WritePem("node/ca.crt", issuer, retired);
        Assert.Equal(byIntermediate, await AdmitsAsync(chain, dials: true));
        Assert.Equal(byIntermediate, await AdmitsAsync(chain, dials: false));

        static X509Certificate2[] Below(X509Certificate2 parent) => [Create("peer", parent, 10), parent];
    }

    [Fact]
    public Task Intermediate_authority_still_requires_a_certificate()
    {
        WritePem("node/ca.crt", _ours.Intermediate);
        return Client_without_a_valid_certificate_is_refused("none", "sent no certificate");
    }

    [Fact]
    public Task Intermediate_authority_still_checks_the_host_name_on_request()
    {
        WritePem("node/ca.crt", _ours.Intermediate);
        return Host_name_is_checked_on_request();
    }

    [Theory]
    [InlineData("expired", "expired at"), InlineData("no authority", "is not signed by")]
    [InlineData("server only", "clientAuth")]
    public async Task Unusable_chain_below_an_intermediate_fails_the_start(string kind, string reason)
    {
        var issuer = Create(
            "issuer", _ours.Root, kind == "expired" ? -1 : 100, kind == "no authority" ? [] : [IsAuthority]);
        var serverOnly = new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1")], critical: false);
        _ours.Write(At("node"), Create("node", issuer, 10, kind == "server only" ? [serverOnly] : []));
        WritePem("node/ca.crt", issuer);
        Assert.Contains(reason, await StartErrorAsync());
    }

    private void WritePem(string file, params X509Certificate2[] certificates) =>
        File.WriteAllLines(At(file), certificates.Select(certificate => certificate.ExportCertificatePem()));

    /// <summary>Returns whether the node's side of a handshake succeeds, with a peer that accepts anything.</summary>
    private async Task<bool> AdmitsAsync(X509Certificate2[] chain, bool dials)
    {
        var files = new TlsFiles(At("node/tls.crt"), At("node/tls.key"), At("node/ca.crt"));
        var node = TlsHandshaker.Read(files, "enable-ssl = off", Akka.Event.NoLogger.Instance);
        var context = SslStreamCertificateContext.Create(
            X509CertificateLoader.LoadPkcs12(chain[0].Export(X509ContentType.Pfx), null), [.. chain], offline: true);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var near = new TcpClient();
        await near.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var far = await listener.AcceptTcpClientAsync();
        await using var tls = new SslStream(far.GetStream(), false, (_, _, _, _) => true);
        var peer = Record.ExceptionAsync(() => dials
            ? tls.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificateContext = context })
            : tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { ClientCertificateContext = context }));
        var refusal = await Record.ExceptionAsync(() => dials
            ? node.Dial(near.GetStream(), new Address("ssl.tcp", "peer", "127.0.0.1", 1), CancellationToken.None)
            : node.Accept(near.GetStream(), null));
        near.Close();
        await peer;
        if (refusal is not null) Assert.Contains("'CN=peer'", refusal.Message);
        return refusal is null;
    }
}
