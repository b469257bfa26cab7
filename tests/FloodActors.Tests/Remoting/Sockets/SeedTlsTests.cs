using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using Akka.Remote.Transport.DotNetty;

namespace FloodActors.Tests.Sockets;

public sealed class SeedTlsTests
{
    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Learned_member_is_linked_only_if_its_certificate_is_trusted()
    {
        using var good = TlsPeer.Certificate("good.test");
        using var bad = TlsPeer.Certificate("bad.test");
        await using var seed = Start(good, good.Thumbprint, bad.Thumbprint);
        await using var trusted = Start(good, good.Thumbprint);
        await using var untrusted = Start(bad, good.Thumbprint);
        await using var joiner = Start(good, good.Thumbprint);
        string[] seeds = [$"{seed.System.OwnAddress()}"];
        // These nodes dial no learned address, so the joiner must dial them.
        foreach (var (node, name) in new[] { (seed, "seed"), (trusted, "trusted"), (untrusted, "untrusted") })
            Flood.Start(node.System, null, s => s with { NodeName = name, Seeds = seeds, MemberHosts = ["127.0.0.2"] });

        var events = new ConcurrentQueue<FloodEvent>();
        var flood = Flood.Start(
            joiner.System, new FloodCallbacks { OnEvent = events.Enqueue }, s => s with { Seeds = seeds });
        await flood.WhenConnectedAsync(2).WaitAsync(Eventually.DefaultTimeout);
        await Eventually.Holds(
            () => events.OfType<PeerUnreachable>().Any(e => $"{e}".Contains("certificate", StringComparison.Ordinal)),
            "the joiner has rejected a certificate");
        Assert.Equal(["seed", "trusted"], (await flood.PeersAsync()).Select(peer => peer.Id).Order());
        // The application sees none of the member records.
        Assert.DoesNotContain(events, e => e is MessageReceived or MessageAppended);
        Assert.Equal(0, (await flood.StatsAsync()).Keys);
    }

    private static TlsPeer Start(X509Certificate2 own, params string[] trusted) => TlsPeer.Start(
        TransportUnderTest.Sockets,
        setup: new DotNettySslSetup(
            own, suppressValidation: false, requireMutualAuthentication: true,
            CertificateValidation.PinnedCertificate(trusted)));
}
