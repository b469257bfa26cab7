using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace FloodActors.Tests;

/// <summary>A self-signed certificate in a temporary file, and the HOCON that enables TLS with it.</summary>
public sealed class TestCertificate : IDisposable
{
    private readonly TempFolder _directory = new();

    public TestCertificate()
    {
        var path = _directory.PathOf("node.pfx");
        Write(path, "node");
        Hocon =
            $$"""
            akka.remote.dot-netty.tcp {
              enable-ssl = on
              ssl { suppress-validation = on, certificate { path = "{{path}}", password = "secret" } }
            }
            """;
    }

    public string Hocon { get; }

    /// <summary>Writes a self-signed RSA certificate to a PKCS #12 file with the password "secret".</summary>
    public static void Write(string path, string name, params X509Extension[] extensions)
    {
        using var key = RSA.Create(2048);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        foreach (var extension in extensions) request.CertificateExtensions.Add(extension);
        using var certificate = request.CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        File.WriteAllBytes(path, certificate.Export(X509ContentType.Pfx, "secret"));
    }

    /// <summary>Returns the extension that makes a certificate valid for a host name.</summary>
    public static X509Extension DnsName(string host)
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(host);
        return names.Build();
    }

    public void Dispose() => _directory.Dispose();
}
