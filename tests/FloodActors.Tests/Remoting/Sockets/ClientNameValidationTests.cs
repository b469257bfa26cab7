using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Remote.Transport.DotNetty;

namespace FloodActors.Tests.Sockets;

/// <summary>Before 1.5.75, Akka's <c>ValidateHostname</c> accepted a client of any name.</summary>
public sealed class ClientNameValidationTests
{
    [Theory, InlineData(TransportUnderTest.Sockets), InlineData(TransportUnderTest.DotNetty)]
    public async Task Only_a_client_with_the_expected_name_can_send_messages(TransportUnderTest kind)
    {
        using var own = TlsPeer.Certificate("node.test");
        using var allowed = TlsPeer.Certificate("allowed.test");
        using var other = TlsPeer.Certificate("other.test");
        await using var node = TlsPeer.Start(kind, setup: new DotNettySslSetup(
            own, suppressValidation: false, requireMutualAuthentication: true,
            CertificateValidation.ValidateHostname("allowed.test")));

        Assert.True(await GetsHandshakeReply(allowed));
        Assert.False(await GetsHandshakeReply(other));

        // In TLS 1.3 the client finishes before the server checks its certificate, so only a reply proves acceptance.
        async Task<bool> GetsHandshakeReply(X509Certificate2 client)
        {
            try
            {
                await using var tls = await node.Connect(client);
                var origin = new Address("akka.ssl.tcp", "peer", "127.0.0.1", FreePort.Next());
                await tls.WriteAsync(RawSocketPeer.Frame(Associate(origin)));
                return await tls.ReadAsync(new byte[1]).AsTask().WaitAsync(Eventually.DefaultTimeout) > 0;
            }
            catch (Exception e) when (e is IOException or AuthenticationException)
            {
                return false;
            }
        }
    }

    /// <summary>Encodes Akka.Remote's ASSOCIATE control message.</summary>
    private static byte[] Associate(Address origin)
    {
        var port = origin.Port!.Value;
        byte[] address =
        [
            .. Text(1, origin.System), .. Text(2, origin.Host),
            3 << 3, (byte)(port | 0x80), (byte)((port >> 7) | 0x80), (byte)(port >> 14), .. Text(4, origin.Protocol),
        ];
        byte[] uid = [(2 << 3) | 1, 7, 0, 0, 0, 0, 0, 0, 0];
        return Field(2, [1 << 3, 1, .. Field(2, [.. Field(1, address), .. uid])]);

        static byte[] Text(int number, string text) => Field(number, System.Text.Encoding.UTF8.GetBytes(text));

        static byte[] Field(int number, byte[] value) => [(byte)((number << 3) | 2), (byte)value.Length, .. value];
    }
}
