using System.Reflection;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.IO;
using Akka.Remote.Transport.DotNetty;

namespace FloodActors.Tests.Sockets;

/// <summary>Akka's certificate sources work with both transports that <c>FloodTransport</c> wraps.</summary>
[Trait("Tier", "Integration")]
public sealed class CertificateRotationTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly X509Certificate2 _old = TlsPeer.Certificate("node.test", hoursOld: 2);
    private readonly X509Certificate2 _renewed = TlsPeer.Certificate("node.test");
    private readonly X509Certificate2 _peer = TlsPeer.Certificate("peer.test");

    public void Dispose()
    {
        foreach (var certificate in new[] { _old, _renewed, _peer }) certificate.Dispose();
        _folder.Dispose();
    }

    [Theory, InlineData(TransportUnderTest.Sockets), InlineData(TransportUnderTest.DotNetty)]
    public async Task Folder_as_certificate_path_provides_its_newest_certificate(TransportUnderTest kind)
    {
        Save(_old);
        Save(_renewed);
        await using var node = TlsPeer.Start(kind, FolderSettings);
        await Presents(node, _renewed);
    }

    /// <summary>Akka reads the folder at most every 10 seconds, which HOCON cannot change.</summary>
    [Fact]
    public async Task Certificate_added_to_the_configured_folder_is_used_without_a_restart()
    {
        Save(_old);
        await using var sockets = TlsPeer.Start(TransportUnderTest.Sockets, FolderSettings);
        await using var dotNetty = TlsPeer.Start(TransportUnderTest.DotNetty, FolderSettings);
        await Presents(sockets, _old);
        await Presents(dotNetty, _old);
        Save(_renewed);
        await Rotates(sockets);
        await Rotates(dotNetty);
    }

    [Theory]
    [InlineData(TransportUnderTest.Sockets, false), InlineData(TransportUnderTest.Sockets, true)]
    [InlineData(TransportUnderTest.DotNetty, false), InlineData(TransportUnderTest.DotNetty, true)]
    public async Task Certificate_folder_source_rotates_certificates_whether_or_not_it_loaded_before_startup(
        TransportUnderTest kind, bool hasLoaded)
    {
        Save(_old);
        var setup = SetupOf(FolderSource());
        if (hasLoaded)
            await Eventually.Holds(() => Record.Exception(() => setup.Certificate) is null, "the source has loaded");
        await using var node = TlsPeer.Start(kind, setup: setup);
        await Presents(node, _old);
        Save(_renewed);
        await Rotates(node);
    }

    [Theory, InlineData(TransportUnderTest.Sockets), InlineData(TransportUnderTest.DotNetty)]
    public async Task Certificate_callback_is_invoked_for_every_new_connection(TransportUnderTest kind)
    {
        var current = _old;
        await using var node = TlsPeer.Start(kind, setup: SetupOf(TlsCertificateSource.FromCallback(() => current)));
        await Presents(node, _old);
        current = _renewed;
        await Presents(node, _renewed);
    }

    [Theory, InlineData(TransportUnderTest.Sockets), InlineData(TransportUnderTest.DotNetty)]
    public async Task Corrupt_new_certificate_file_is_logged_and_the_old_certificate_stays_in_use(
        TransportUnderTest kind)
    {
        Save(_old);
        await using var node = TlsPeer.Start(kind, setup: SetupOf(FolderSource()));
        var warnings = Warnings(node.System);
        await File.WriteAllTextAsync(_folder.PathOf("damaged.pfx"), "half of it");
        await Eventually.HoldsAsync(
            async () =>
            {
                Assert.Equal(_old.Thumbprint, await node.ServerThumbprint(_peer));
                return warnings.Any(line => line.Contains("damaged.pfx", StringComparison.Ordinal));
            },
            "the log names the file");
    }

    /// <summary>
    /// Without a periodic refresh, the first connection after a long idle time would get an outdated certificate.
    /// </summary>
    [Fact]
    public async Task Certificate_folder_is_reread_periodically_even_without_new_connections()
    {
        Save(_old);
        await using var node = await StandaloneTestTransport.Start(
            tcp: "enable-ssl = on", setup: SetupOf(FolderSource()),
            hocon: "akka.scheduler.implementation = \"Akka.TestKit.TestScheduler, Akka.TestKit\"");
        await File.WriteAllTextAsync(_folder.PathOf("damaged.pfx"), "half of it");
        await Eventually.Holds(
            () =>
            {
                ((Akka.TestKit.TestScheduler)node.Transport.System.Scheduler).Advance(TimeSpan.FromMinutes(1));
                return node.Warnings.Any(line => line.Contains("damaged.pfx", StringComparison.Ordinal));
            },
            "the folder has been read again");
    }

    [Theory, InlineData(TransportUnderTest.Sockets), InlineData(TransportUnderTest.DotNetty)]
    public void Empty_certificate_folder_fails_startup_with_a_clear_error(TransportUnderTest kind) => Assert.Contains(
        "The folder is empty", Record.Exception(() => TlsPeer.Start(kind, FolderSettings))?.ToString(),
        StringComparison.Ordinal);

    [Theory, InlineData(TransportUnderTest.Sockets), InlineData(TransportUnderTest.DotNetty)]
    public async Task Common_name_selects_the_newest_certificate_in_the_store_and_overrides_the_path(
        TransportUnderTest kind)
    {
        var name = $"flood-{Guid.NewGuid():n}";
        using var store = new X509Store(name, StoreLocation.CurrentUser, OpenFlags.ReadWrite);
        store.AddRange([_old, _renewed, _peer]);
        try
        {
            await using var node = TlsPeer.Start(
                kind,
                $$"""
                suppress-validation = on
                certificate { common-name = "node.test", store-name = "{{name}}", path = "nowhere.pfx" }
                """);
            await Presents(node, _renewed);
        }
        finally
        {
            store.RemoveRange([_old, _renewed, _peer]);
        }
    }

    private string FolderSettings =>
        $$"""
        suppress-validation = on, certificate { path = "{{_folder.Path.Replace('\\', '/')}}", password = secret }
        """;

    private static DotNettySslSetup SetupOf(TlsCertificateSource source) => DotNettySslSetup.FromSource(
        source, suppressValidation: true, requireMutualAuthentication: true, validateCertificateHostname: false, null);

    private static IEnumerable<string> Warnings(ActorSystem system) =>
        AkkaLogCollector.Of(system, typeof(Warning)).Lines;

    /// <summary>Returns a source that reads the folder again without Akka's pause of 10 seconds.</summary>
    private TlsCertificateSource FolderSource()
    {
        var source = TlsCertificateSource.FromFolder(_folder.Path, "secret");
        typeof(TlsCertificateSource).GetProperty("ScanInterval", BindingFlags.Instance | BindingFlags.NonPublic)!
            .SetValue(source, TimeSpan.FromMilliseconds(20));
        return source;
    }

    private void Save(X509Certificate2 certificate) => File.WriteAllBytes(
        _folder.PathOf($"{certificate.Thumbprint}.pfx"), certificate.Export(X509ContentType.Pfx, "secret"));

    private async Task Presents(TlsPeer node, X509Certificate2 expected)
    {
        Assert.Equal(expected.Thumbprint, await node.ServerThumbprint(_peer));
        Assert.Equal(expected.Thumbprint, await node.ClientThumbprint(_peer));
    }

    private async Task Rotates(TlsPeer node)
    {
        await Eventually.HoldsAsync(
            async () => await node.ServerThumbprint(_peer) == _renewed.Thumbprint, "the certificate has changed");
        await Presents(node, _renewed);
    }
}
