using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace FloodActors.Hosting.Tests;

/// <summary>A root authority that issues certificates through an intermediate one.</summary>
internal sealed class TestAuthority
{
    public TestAuthority(int daysLeft = 100)
    {
        Root = Create($"root {Guid.NewGuid()}", null, daysLeft, IsAuthority);
        Intermediate = Create($"intermediate {Guid.NewGuid()}", Root, 100, IsAuthority);
    }

    public X509Certificate2 Root { get; }

    public X509Certificate2 Intermediate { get; }

    private static X509Extension IsAuthority => X509BasicConstraintsExtension.CreateForCertificateAuthority();

    public X509Certificate2 Issue(string name, int daysLeft = 10, params X509Extension[] extensions) =>
        Create(name, Intermediate, daysLeft, extensions);

    /// <summary>Writes the files of a cert-manager secret.</summary>
    public void Write(string folder, X509Certificate2 certificate, params TestAuthority[] alsoTrusted)
    {
        Directory.CreateDirectory(folder);
        File.WriteAllLines(
            Path.Combine(folder, "tls.crt"), [certificate.ExportCertificatePem(), Intermediate.ExportCertificatePem()]);
        File.WriteAllText(Path.Combine(folder, "tls.key"), certificate.GetECDsaPrivateKey()!.ExportECPrivateKeyPem());
        File.WriteAllLines(
            Path.Combine(folder, "ca.crt"), alsoTrusted.Append(this).Select(one => one.Root.ExportCertificatePem()));
    }

    private static X509Certificate2 Create(
        string name, X509Certificate2? issuer, int daysLeft, params X509Extension[] extensions)
    {
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        foreach (var extension in extensions) request.CertificateExtensions.Add(extension);
        var end = DateTimeOffset.UtcNow.AddDays(daysLeft);
        return request.Create(
            issuer?.SubjectName ?? request.SubjectName,
            X509SignatureGenerator.CreateForECDsa(issuer?.GetECDsaPrivateKey() ?? key),
            end.AddDays(-365), end, Guid.NewGuid().ToByteArray()).CopyWithPrivateKey(key);
    }
}
