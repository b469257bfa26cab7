using System.Net;
using System.Net.Sockets;
using System.Reflection;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using Akka.Remote.Transport.DotNetty;
using DotNetty.Handlers.Tls;
using DotNetty.Transport.Channels;
using FloodActors.Remoting.Sockets;

namespace FloodActors.Tests.Sockets;

/// <summary>
/// TLS with the settings of Akka's transport, between socket transports and across the two transports.
/// </summary>
public class SocketTlsTests : InFolder
{
    [Theory]
    [InlineData(TransportUnderTest.Sockets, TransportUnderTest.Sockets, true),
        InlineData(TransportUnderTest.Sockets, TransportUnderTest.Sockets, false)]
    [InlineData(TransportUnderTest.Sockets, TransportUnderTest.DotNetty, true),
        InlineData(TransportUnderTest.DotNetty, TransportUnderTest.Sockets, true)]
    [InlineData(TransportUnderTest.Sockets, TransportUnderTest.DotNetty, false),
        InlineData(TransportUnderTest.DotNetty, TransportUnderTest.Sockets, false)]
    [Trait("Tier", "Integration")]
    public async Task Frames_arrive_intact_in_both_directions_before_a_close(
        TransportUnderTest dialler, TransportUnderTest dialled, bool isMutual)
    {
        var mutual = isMutual ? "on" : "off";
        var tls = Tls("node", $"suppress-validation = on, require-mutual-authentication = {mutual}");
        await using var here = await StandaloneTestTransport.Start(
            dialler, tls, "akka.remote.flush-wait-on-shutdown = 2m");
        await using var there = await StandaloneTestTransport.Start(dialled, tls);
        Assert.Equal("ssl.tcp", there.Address.Protocol);
        var outbound = await here.Dial(there.Address);
        var inbound = await there.Next();
        var frames = Enumerable.Range(0, 100).Select(i => new byte[i % 9 == 0 ? 120_000 : i + 1]).ToArray();
        foreach (var (i, frame) in frames.Index()) new Random(i).NextBytes(frame);
        await Task.WhenAll(outbound.Send(frames), inbound.Send(frames));
        await outbound.Receives(frames.Length);
        outbound.Close();
        await Task.WhenAll(inbound.Ended(), outbound.Ended());
        inbound.AssertReceived(frames);
        outbound.AssertReceived(frames);
    }

    /// <summary>
    /// Akka's DotNetty transport treats a connection that closes before the TLS handshake as an error.
    /// </summary>
    [Fact]
    public async Task Unused_preconnect_completes_the_TLS_handshake_and_causes_no_warning()
    {
        var tls = Tls("node", "suppress-validation = on");
        await using var there = await StandaloneTestTransport.Start(TransportUnderTest.DotNetty, tls);
        await using var here = await StandaloneTestTransport.Start(tcp: tls);
        await ((SocketTransport)here.Transport).Preconnect(there.Address);
        var inbound = await there.Next();
        await Eventually.Holds(() => IsAuthenticated(inbound.Handle), "the last handshake message has arrived");
        // The handshake completes on another thread, while DotNetty's event loop may still be processing its bytes.
        await ChannelOf(inbound.Handle).EventLoop.SubmitAsync(() => true);
        await here.Transport.Shutdown();
        await inbound.Ended();
        Assert.False(there.Warnings.Any(), string.Join("\n", there.Warnings));
    }

    /// <summary>A limit on concurrent handshakes would let the silent connections starve the diallers.</summary>
    [Fact, Trait("Tier", "Integration")]
    public async Task Burst_of_max_peers_diallers_connects_behind_silent_connections()
    {
        var tls = $"connection-timeout = 2m\n{Tls("node", "suppress-validation = on")}";
        await using var there = await StandaloneTestTransport.Start(tcp: tls);
        await using var here = await StandaloneTestTransport.Start(tcp: tls);
        await using var silent = await StandaloneTestTransport.Start();
        for (var i = 0; i < 64; i++) await silent.Dial(there.Address);
        var diallers = new FloodSettings().MaxPeers;

        var connections = await Task.WhenAll(Enumerable.Range(0, diallers).Select(_ => here.Dial(there.Address)));
        foreach (var connection in connections) await connection.Send([1]);

        await Eventually.Holds(
            () => there.Accepted.Sum(one => one.Frames.Count) == diallers, "every dialler's frame arrives");
    }

    [Fact]
    public async Task Untrusted_certificate_fails_the_dial_and_leaks_no_connection()
    {
        await using var there = await StandaloneTestTransport.Start(tcp: Tls("there", "suppress-validation = on"));
        await using var here = await StandaloneTestTransport.Start(tcp: Tls("here", ""));
        await Fails(here, there.Address, "certificate");
        Assert.Equal(0, ((SocketTransport)here.Transport).Connections);
        await Eventually.Holds(() => ((SocketTransport)there.Transport).Connections == 0, "the server has none left");
    }

    [Theory, InlineData("node", true), InlineData("another", false)]
    public async Task Host_name_is_checked_when_hostname_validation_is_on(string name, bool isRight)
    {
        var tls = Tls(
            "here", "suppress-validation = on, validate-certificate-hostname = on, require-mutual-authentication = off",
            name == "node" ? "localhost" : name);
        await using var there = await StandaloneTestTransport.Start(tcp: $"hostname = localhost, {tls}");
        await using var here = await StandaloneTestTransport.Start(tcp: tls);
        if (isRight) await here.Dial(there.Address);
        else await Fails(here, there.Address, "certificate");
    }

    [Fact]
    public async Task Client_without_a_required_certificate_is_disconnected_and_logged_once()
    {
        await using var there = await StandaloneTestTransport.Start(tcp: Tls("there", "suppress-validation = on"));
        await using var here = await StandaloneTestTransport.Start(
            tcp: Tls("here", "suppress-validation = on, require-mutual-authentication = off"));
        for (var i = 0; i < 3; i++)
        {
            // The dialler has finished its part of a TLS 1.3 handshake before the other side looks at certificates.
            await (await here.Dial(there.Address)).Ended();
            await (await there.Next()).Ended();
        }
        await Eventually.Holds(() => there.Warnings.Any(), "a warning is logged");
        Assert.Single(there.Warnings);
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Silent_or_non_TLS_port_fails_the_dial_and_leaks_no_connection()
    {
        await using var here = await StandaloneTestTransport.Start(
            tcp: $"connection-timeout = 500ms, {Tls("here", "suppress-validation = on")}");
        await Eventually.HoldsAsync(
            async () =>
            {
                using var silentPort = Listen(out var silentAddress);
                var error = await Assert.ThrowsAsync<InvalidAssociationException>(
                    () => here.Transport.Associate(silentAddress));
                // The timeout also covers the TCP connect. If a stall used it up there, TLS was not reached.
                if (error.Message.Contains("does not answer within 0.5 s", StringComparison.Ordinal)) return false;
                Assert.Null(error.InnerException);
                Assert.Contains(
                    "accepted the connection and sent nothing for 0.5 s", error.Message, StringComparison.Ordinal);
                using var silent = await silentPort.AcceptSocketAsync();
                var bytes = new byte[4096];
                while (await silent.ReceiveAsync(bytes).WaitAsync(Eventually.DefaultTimeout) > 0)
                {
                }
                return true;
            },
            "a dial times out in the TLS handshake");
        Assert.Equal(0, ((SocketTransport)here.Transport).Connections);

        using var port = Listen(out var address);
        await using var patient = await StandaloneTestTransport.Start(tcp: Tls("here", "suppress-validation = on"));
        var dial = Fails(patient, address, "TLS handshake failed for ssl.tcp://wire@127.0.0.1");
        // Keep the socket open: closing it with the ClientHello unread could reset the dial before TLS begins.
        using var web = await port.AcceptSocketAsync();
        await web.SendAsync("HTTP/1.1 400 Bad Request\r\n\r\n"u8.ToArray());
        await dial;
        Assert.Equal(0, ((SocketTransport)patient.Transport).Connections);

        static TcpListener Listen(out Address address)
        {
            var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            address = new Address("ssl.tcp", "wire", "127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port);
            return listener;
        }
    }

    [Fact]
    public async Task A_certificate_is_found_by_its_thumbprint()
    {
        var store = $"flood-{Guid.NewGuid():n}";
        using var certificate = X509CertificateLoader.LoadPkcs12FromFile(
            Certificate("stored", "localhost"), "secret", X509KeyStorageFlags.PersistKeySet);
        using var own = new X509Store(store, StoreLocation.CurrentUser);
        own.Open(OpenFlags.ReadWrite);
        own.Add(certificate);
        try
        {
            await using var there = await StandaloneTestTransport.Start(tcp: ByThumbprint(certificate.Thumbprint));
            await using var here = await StandaloneTestTransport.Start(
                tcp: ByThumbprint(certificate.Thumbprint.ToLowerInvariant()));
            await (await here.Dial(there.Address)).Send([1]);
            await (await there.Next()).Receives(1);
            var error = await Assert.ThrowsAsync<ConfigurationException>(
                () => StandaloneTestTransport.Start(tcp: ByThumbprint(new string('0', 40))));
            Assert.Contains("thumbprint", error.Message, StringComparison.Ordinal);
        }
        finally
        {
            own.Remove(certificate);
        }

        string ByThumbprint(string thumbprint) =>
            $$"""
            enable-ssl = on, ssl { suppress-validation = on, certificate {
              use-thumbprint-over-file = on, thumbprint = "{{thumbprint}}", store-name = "{{store}}" } }
            """;
    }

    [Fact]
    public async Task Renewed_certificate_applies_to_new_connections_and_a_corrupt_file_is_ignored()
    {
        var (path, renewed) = (Certificate("node", "localhost"), Certificate("renewed", "localhost"));
        using var own = X509CertificateLoader.LoadPkcs12FromFile(Certificate("own", "localhost"), "secret");
        var shown = "";
        var setup = new DotNettySslSetup(
            own, suppressValidation: false, requireMutualAuthentication: true,
            customValidator: (certificate, _, _, _, _) =>
            {
                shown = certificate!.Thumbprint;
                return true;
            });
        await using var here = await StandaloneTestTransport.Start(tcp: "enable-ssl = on", setup: setup);
        await using var there = await StandaloneTestTransport.Start(tcp:
            $$"""
            enable-ssl = on
            ssl { suppress-validation = on, certificate { path = "{{path}}", password = secret } }
            """);
        var first = await here.Dial(there.Address);
        var before = shown;

        await File.WriteAllTextAsync(path, "half of it");
        await Eventually.HoldsAsync(() => Dials(() => there.Warnings.Any()), "a warning is logged");
        Assert.Contains(path, Assert.Single(there.Warnings), StringComparison.Ordinal);
        Assert.Equal(before, shown);
        File.Copy(renewed, path, overwrite: true);
        using var certificate = X509CertificateLoader.LoadPkcs12FromFile(renewed, "secret");
        await Eventually.HoldsAsync(() => Dials(() => shown == certificate.Thumbprint), "the new certificate is used");
        Assert.False(first.HasEnded);

        async Task<bool> Dials(Func<bool> isDone)
        {
            (await here.Dial(there.Address)).Close();
            return isDone();
        }
    }

    [Fact]
    public async Task DotNettySslSetup_overrides_the_ssl_section_with_a_warning()
    {
        using var certificate = X509CertificateLoader.LoadPkcs12FromFile(Certificate("code", "localhost"), "secret");
        var asked = 0;
        var setup = new DotNettySslSetup(
            certificate, suppressValidation: false, requireMutualAuthentication: true,
            customValidator: (shown, _, _, _, _) =>
            {
                Interlocked.Increment(ref asked);
                return shown?.Thumbprint == certificate.Thumbprint;
            });
        await using var there = await StandaloneTestTransport.Start(tcp: "enable-ssl = on", setup: setup);
        await using var here = await StandaloneTestTransport.Start(
            tcp: "enable-ssl = on, ssl.certificate.path = nowhere.pfx", setup: setup);
        await (await here.Dial(there.Address)).Send([1]);
        await (await there.Next()).Receives(1);
        Assert.Equal(2, asked);
        await Eventually.Holds(() => here.Warnings.Any(), "a warning is logged");
        Assert.Contains("akka.remote.dot-netty.tcp.ssl has no effect", Assert.Single(here.Warnings));
        Assert.Empty(there.Warnings);
    }

    /// <summary>
    /// True if DotNetty has completed the TLS handshake of a connection. Akka neither exposes nor logs that moment.
    /// </summary>
    private static bool IsAuthenticated(AssociationHandle handle) =>
        $"{Field(ChannelOf(handle).Pipeline.Get<TlsHandler>(), "state")}"
            .Split(", ").Contains("Authenticated");

    private static IChannel ChannelOf(AssociationHandle handle) => (IChannel)Field(handle, "_channel")!;

    private static object? Field(object owner, string name) =>
        (owner.GetType().GetField(name, BindingFlags.Instance | BindingFlags.NonPublic)
            ?? throw new MissingFieldException(owner.GetType().Name, name)).GetValue(owner);

    private static async Task Fails(StandaloneTestTransport here, Address there, string why)
    {
        var error = await Assert.ThrowsAsync<InvalidAssociationException>(() => here.Transport.Associate(there));
        Assert.Null(error.InnerException);
        Assert.Contains(why, error.Message, StringComparison.Ordinal);
    }

    private string Tls(string file, string ssl, string host = "localhost") =>
        $$"""
        enable-ssl = on, ssl { certificate { path = "{{Certificate(file, host)}}", password = "secret" } }
        ssl { {{ssl}} }
        """;

    private string Certificate(string file, string host)
    {
        var path = Path.Combine(Folder, $"{file}-{Guid.NewGuid():n}.pfx");
        TestCertificate.Write(path, host, TestCertificate.DnsName(host));
        return path;
    }
}
