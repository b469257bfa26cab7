using System.Security.Cryptography.X509Certificates;

namespace FloodActors.Host.Tests.Configuration;

/// <summary>The CLI accepts a folder as <c>certificate.path</c>, as Akka does.</summary>
[Trait("Tier", "Integration")]
public sealed class CertificateFolderTests : InFolder
{
    [Fact]
    public async Task Node_starts_once_the_folder_contains_a_certificate_and_its_key()
    {
        using var file = new TempConfigFile(
            $$"""
            akka.remote.dot-netty.tcp { enable-ssl = on, ssl.certificate.path = "{{Folder.Replace('\\', '/')}}" }
            """);
        var (exitCode, _, error) = await CliProcessRunner.Run("--config", file.Path);
        Assert.Equal(2, exitCode);
        Assert.Contains("The folder is empty", error, StringComparison.Ordinal);

        using var certificate = TestAuthority.Create("node", null, daysLeft: 300);
        using var key = certificate.GetECDsaPrivateKey()!;
        await File.WriteAllTextAsync(Path.Combine(Folder, "tls.crt"), certificate.ExportCertificatePem());
        await File.WriteAllTextAsync(Path.Combine(Folder, "tls.key"), key.ExportPkcs8PrivateKeyPem());
        await using var node = await NodeProcess.Start("node", "--config", file.Path);
    }
}
