using System.Diagnostics.Metrics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using FloodActors.Remoting.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting.Tests;

// What a node reports about mistakes in its TLS settings, and about expiry.
public sealed partial class TlsSettingsTests
{
    private static readonly string[] s_emptyValues = ["Tls:Certificate=", "Tls:Key=", "Tls:Authority="];

    [Theory]
    [InlineData(false, 1), InlineData(true, 0)]
    public async Task Empty_values_cause_one_warning_unless_the_node_is_isolated(bool isIsolated, int warnings)
    {
        var node = await StartAsync("node", [.. s_emptyValues, $"Isolated={isIsolated}", "Instances:news:Capacity=5"]);
        node.Services.GetRequiredKeyedService<Flood>("news");
        Assert.Equal(warnings, await CountWarningsAsync(node, "tls"));
    }

    [Fact]
    public async Task TLS_for_only_a_named_flood_fails_the_start() => Assert.Contains(
        "flood.instances.news.tls has no effect",
        await StartErrorAsync(
            [.. s_emptyValues, "Instances:news:Tls:Certificate=a", "Instances:news:Tls:Authority=b"]));

    [Theory]
    [InlineData("Flood:Tls:Password", "Tls:Certificate:Path=node.pfx", "Tls:Certificate:Password=sesame")]
    [InlineData("not its contents", "Tls:Certificate=MIIKsesame/AQMwgg+oGCSq==")]
    [InlineData("flood.tls.key", "Tls:Key=sesame")]
    [InlineData("flood.tls.key", "Tls:Key:0=sesame")]
    [InlineData("flood.store.path", "Store:Path:Password=sesame")]
    [InlineData("must be a section", "Tls:Certificate=", "Tls:Key=", "Tls:Authority=", "Instances:news:Tls=sesame")]
    [InlineData("must be a section", "Instances:news={ Tls: { Password: sesame } }")]
    public async Task Error_quotes_neither_a_section_nor_a_possible_secret(string reason, params string[] settings)
    {
        var error = await StartErrorAsync(settings);
        Assert.Contains(reason, error);
        Assert.DoesNotContain("sesame", error + string.Concat(_log.Warnings));
    }

    [Theory]
    [InlineData("node/tls.crt"), InlineData("node/ca.crt")]
    public async Task Empty_file_is_named(string file)
    {
        WritePem(file);
        Assert.Contains($"{At(file)} is empty", await StartErrorAsync());
    }

    [Fact]
    public async Task Omitted_key_is_named() =>
        Assert.Contains("flood.tls.key is not set", await StartErrorAsync("Tls:Key="));

    [Fact]
    public async Task Key_in_the_old_encrypted_form_gets_a_command_that_converts_it()
    {
        var key = File.ReadAllLines(At("node/tls.key"));
        File.WriteAllLines(
            At("node/tls.key"), [key[0], "Proc-Type: 4,ENCRYPTED", "DEK-Info: AES-256-CBC,00", "", .. key[1..]]);
        Assert.Contains("openssl pkcs8 -topk8", await StartErrorAsync());
    }

    [Fact]
    public async Task Chain_may_end_with_the_certificate_of_the_node()
    {
        var own = _ours.Issue("other");
        _ours.Write(At("other"), own);
        WritePem("other/tls.crt", _ours.Root, _ours.Intermediate, own);
        await LinkAsync(await StartAsync("other"), await StartAsync("node"));
    }

    [Theory]
    [InlineData("sesame", "sesame\n"), InlineData("sesame", "sesame\r\n"), InlineData("sesame\n", "sesame\n")]
    public async Task Password_may_have_a_line_end(string actual, string configured)
    {
        var own = _ours.Issue("node");
        _ours.Write(At("node"), own);
        WritePem("node/ca.crt", _ours.Root, _ours.Intermediate);
        File.WriteAllBytes(At("node.pfx"), own.Export(X509ContentType.Pfx, actual));
        File.WriteAllText(At("node/tls.key"), own.GetECDsaPrivateKey()!.ExportEncryptedPkcs8PrivateKeyPem(
            actual, new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000)));
        await LinkAsync(
            await StartAsync("node", [$"Tls:Password={configured}"]),
            await StartAsync("node", [$"Tls:Password={configured}", $"Tls:Certificate={At("node.pfx")}"]));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Both_sides_name_TLS_if_only_one_uses_it(bool diallerHasTls)
    {
        var listener = await StartAsync("node", diallerHasTls ? s_emptyValues : []);
        await StartAsync(
            "node", [$"Peers={TestHostHelpers.AddressOf(listener)}", .. diallerHasTls ? [] : s_emptyValues]);
        await _log.ExpectAsync("probably does not use TLS");
        await _log.ExpectAsync("it uses TLS, and this node does not");
    }

    [Theory]
    [InlineData(365 * 24, 29 * 24, 100, 1), InlineData(3650 * 24, 31 * 24, 100, 0)]
    [InlineData(90 * 24, 8 * 24, 100, 1), InlineData(90 * 24, 14 * 24, 100, 0)]
    [InlineData(24, 2, 100, 1), InlineData(24, 4, 100, 0), InlineData(24, 20, 20, 1)]
    public async Task Expiry_is_reported_only_when_a_renewal_is_overdue(
        int hours, int hoursLeft, int rootDaysLeft, int expected)
    {
        var authority = new TestAuthority(rootDaysLeft);
        authority.Write(At("node"), TestAuthority.Create(
            "node", authority.Intermediate, TimeSpan.FromHours(hours), TimeSpan.FromHours(hoursLeft), []));
        var node = await StartAsync("node");
        await FloodOf(node).StatsAsync();

        Assert.Equal(expected, await CountWarningsAsync(node, "expires at"));
        Assert.Equal(expected, Gauge(node, "flood.tls.expiring"));
        Assert.Equal(hoursLeft, Math.Ceiling(Gauge(node, "flood.tls.remaining")!.Value / 3600.0));
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Renewal_ends_the_alert_without_a_new_connection()
    {
        var node = await StartAsync("node");
        await FloodOf(node).StatsAsync();
        Assert.Equal(1, Gauge(node, "flood.tls.expiring"));
        _ours.Write(At("node"), _ours.Issue("node", daysLeft: 90));
        await Eventually.Holds(() => Gauge(node, "flood.tls.expiring") == 0, "the node has read the new certificate");
    }

    [Fact]
    public async Task Overdue_renewal_is_logged_once_a_day_and_at_the_expiry()
    {
        var node = await StartAsync("node");
        var monitor = new CertificateExpiryMonitor(
            EscapingLogger.For(node.Services.GetRequiredService<ActorSystem>(), typeof(Flood)));
        var month = new CertificateValidity("month", DateTime.UnixEpoch, DateTime.UnixEpoch.AddDays(30));
        for (var hour = 0; hour <= 30 * 24 + 2; hour++) monitor.Check([month], month.From.AddHours(hour));

        Assert.Equal(3, await CountWarningsAsync(node, "'month' expires at"));
        Assert.Single(_log.Warnings, line => line.Contains("'month' expired at"));
        Assert.Equal((TimeSpan.FromHours(-2), true), (monitor.Remaining, monitor.IsExpiring));
    }

    private static long? Gauge(IHost node, string name)
    {
        long? found = null;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == name) listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) =>
        {
            if (tags.ToArray().Any(tag => Equals(tag.Value, TestHostHelpers.AddressOf(node)))) found = value;
        });
        listener.Start();
        listener.RecordObservableInstruments();
        return found;
    }

    private async Task<int> CountWarningsAsync(IHost node, string text)
    {
        node.Services.GetRequiredService<ActorSystem>().Log.Warning("The last entry");
        await _log.ExpectAsync("The last entry");
        return _log.Warnings.Count(line => line.Contains(text, StringComparison.OrdinalIgnoreCase));
    }

    private async Task<string> StartErrorAsync(params string[] settings) =>
        $"{await Assert.ThrowsAsync<FloodConfigurationException>(() => StartAsync("node", settings))}";
}
