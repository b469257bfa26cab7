using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace FloodActors.Tests;

/// <summary>A root authority that issues certificates through an intermediate one.</summary>
public sealed class TestAuthority
{
    public TestAuthority(int daysLeft = 100)
    {
        Root = Create($"root {Guid.NewGuid()}", null, daysLeft, IsAuthority);
        Intermediate = Create($"intermediate {Guid.NewGuid()}", Root, 100, IsAuthority);
    }

    public X509Certificate2 Root { get; }

    public X509Certificate2 Intermediate { get; }

    public static X509Extension IsAuthority => X509BasicConstraintsExtension.CreateForCertificateAuthority();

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

    public static X509Certificate2 Create(
        string name, X509Certificate2? issuer, int daysLeft, params X509Extension[] extensions) =>
        Create(name, issuer, TimeSpan.FromDays(365), TimeSpan.FromDays(daysLeft), extensions);

    public static X509Certificate2 Create(
        string name, X509Certificate2? issuer, TimeSpan lifetime, TimeSpan left, X509Extension[] extensions,
        ECDsa? key = null)
    {
        key ??= ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        foreach (var extension in extensions) request.CertificateExtensions.Add(extension);
        var end = DateTimeOffset.UtcNow + left;
        return request.Create(
            issuer?.SubjectName ?? request.SubjectName,
            X509SignatureGenerator.CreateForECDsa(issuer?.GetECDsaPrivateKey() ?? key),
            end - lifetime, end, Guid.NewGuid().ToByteArray()).CopyWithPrivateKey(key);
    }
}
