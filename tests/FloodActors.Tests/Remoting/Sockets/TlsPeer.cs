using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote.Transport.DotNetty;

namespace FloodActors.Tests.Sockets;

/// <summary>
/// An actor system on the flood's transport with TLS, and a plain <see cref="SslStream"/> peer that connects to it.
/// </summary>
internal sealed class TlsPeer(ActorSystem system) : IAsyncDisposable
{
    public ActorSystem System => system;

    /// <param name="kind">The transport that <c>FloodTransport</c> wraps.</param>
    /// <param name="ssl">Settings in the section <c>ssl</c>.</param>
    /// <param name="setup">The programmatic TLS settings, if any.</param>
    public static TlsPeer Start(TransportUnderTest kind, string ssl = "", DotNettySslSetup? setup = null)
    {
        var config = ConfigurationFactory.ParseString(
            $$"""
            akka { loglevel = WARNING, stdout-loglevel = OFF, loggers = [], actor.provider = remote }
            akka.remote { startup-timeout = 2m, flush-wait-on-shutdown = 10ms }
            akka.remote.dot-netty.tcp {
              hostname = "127.0.0.1", port = 0, enable-ssl = on, connection-timeout = 2m
              flood.sockets = {{(kind == TransportUnderTest.Sockets ? "on" : "off")}}
              ssl { {{ssl}} }
            }
            """).WithFallback(FloodRemoting.Config());
        var bootstrap = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config));
        return new TlsPeer(ActorSystem.Create("tls", setup is null ? bootstrap : bootstrap.And(setup)));
    }

    /// <summary>Creates a self-signed certificate that became valid some hours ago.</summary>
    public static X509Certificate2 Certificate(string name, int hoursOld = 1)
    {
        using var certificate = TestAuthority.Create(
            name, null, TimeSpan.FromHours(hoursOld + 24), TimeSpan.FromDays(1), [TestCertificate.DnsName(name)]);
        // Windows cannot use the ephemeral key of a new certificate for TLS.
        return X509CertificateLoader.LoadPkcs12(
            certificate.Export(X509ContentType.Pfx), null, X509KeyStorageFlags.Exportable);
    }

    /// <summary>Connects to the system, and completes the client's part of the handshake.</summary>
    public async Task<SslStream> Connect(X509Certificate2 own)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        var tls = (SslStream?)null;
        try
        {
            await socket.ConnectAsync(
                IPAddress.Loopback, system.OwnAddress().Port!.Value);
            tls = new SslStream(new NetworkStream(socket, ownsSocket: true));
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "localhost",
                AllowTlsResume = false,
                LocalCertificateSelectionCallback = (_, _, _, _, _) => own,
                RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
            }).WaitAsync(Eventually.DefaultTimeout);
            return tls;
        }
        catch
        {
            tls?.Dispose();
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Returns the thumbprint of the certificate that the system presents to a client.</summary>
    public async Task<string> ServerThumbprint(X509Certificate2 own)
    {
        await using var tls = await Connect(own);
        return tls.RemoteCertificate!.GetCertHashString();
    }

    /// <summary>Makes the system dial the peer, and returns the thumbprint of its client certificate.</summary>
    public async Task<string> ClientThumbprint(X509Certificate2 own)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        system.ActorSelection($"akka.ssl.tcp://peer@{listener.LocalEndpoint}/user/nobody").Tell("hello");
        using var client = await listener.AcceptTcpClientAsync().WaitAsync(Eventually.DefaultTimeout);
        await using var tls = new SslStream(client.GetStream());
        await tls.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
        {
            ServerCertificate = own,
            AllowTlsResume = false,
            ClientCertificateRequired = true,
            RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
        }).WaitAsync(Eventually.DefaultTimeout);
        return tls.RemoteCertificate!.GetCertHashString();
    }

    public async ValueTask DisposeAsync() => await system.Terminate();
}
