using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FloodActors.Sections;

namespace FloodActors.Remoting.Sockets;

/// <summary>The certificate that a node presents, and the authorities that it trusts.</summary>
/// <param name="Certificate">The certificate, with its private key and its chain.</param>
/// <param name="Trust">The policy for a peer's certificate; null if Akka's <c>ssl</c> settings decide.</param>
internal sealed record TlsCredentials(SslStreamCertificateContext Certificate, X509ChainPolicy? Trust = null)
{
    private const string PemStart = "-----BEGIN ";

    /// <summary>Returns the contents of the certificate, key and authority files, in that order.</summary>
    /// <exception cref="FloodConfigurationException">A file cannot be read.</exception>
    public static byte[][] Read(TlsFiles files)
    {
        return [Bytes("certificate", files.Certificate), Bytes("key", files.Key), Bytes("authority", files.Authority)];

        static byte[] Bytes(string setting, string path) => File.Exists(path)
            ? Load(setting, path, "cannot be read", () => File.ReadAllBytes(path))
            : throw Invalid(setting, path, "cannot be read: there is no such file");
    }

    /// <summary>Parses the result of <see cref="Read"/>.</summary>
    /// <exception cref="FloodConfigurationException">A node with the same files would refuse this node.</exception>
    public static TlsCredentials Parse(TlsFiles files, byte[][] contents)
    {
        var (pem, key, authority) = (TextOf(contents[0]), TextOf(contents[1]), TextOf(contents[2]));
        var chain = IsPem(pem)
            ? Load("certificate", files.Certificate, "is not a PEM certificate", () => CertificatesIn(pem))
            : Load("certificate", files.Certificate, "is neither PEM nor PFX, or flood.tls.password is wrong",
                () => X509CertificateLoader.LoadPkcs12Collection(contents[0], files.Password));
        var own = IsPem(pem)
            ? Load("key", files.Key, $"is not the key of {files.Certificate}, or needs another flood.tls.password",
                () => WithKey(pem, key, files.Password))
            : chain.FirstOrDefault(certificate => certificate.HasPrivateKey)
                ?? throw Invalid("certificate", files.Certificate, "has no private key");
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            // A peer's certificate must not make this node request a URL.
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        trust.CustomTrustStore.AddRange(Load("authority", files.Authority, "is not a PEM or DER certificate",
            () => IsPem(authority) ? CertificatesIn(authority) : [X509CertificateLoader.LoadCertificate(contents[2])]));
        chain.AddRange(trust.CustomTrustStore);
        Verify(files, own, chain, trust);
        return new TlsCredentials(SslStreamCertificateContext.Create(own, chain, offline: true), trust);
    }

    /// <summary>Lists the reasons why a chain is invalid, such as <c>NotTimeValid</c>.</summary>
    public static string ProblemsOf(X509Chain chain) => string.Join(
        ", ", chain.ChainStatus.Select(status => $"{status.Status}: {status.StatusInformation.Trim()}"));

    private static void Verify(
        TlsFiles files, X509Certificate2 own, X509Certificate2Collection issuers, X509ChainPolicy trust)
    {
        using var chain = new X509Chain { ChainPolicy = trust.Clone() };
        chain.ChainPolicy.ExtraStore.AddRange(issuers);
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid("1.3.6.1.5.5.7.3.1", "serverAuth"));
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid("1.3.6.1.5.5.7.3.2", "clientAuth"));
        if (chain.Build(own)) return;
        foreach (var link in chain.ChainElements.Select(element => element.Certificate))
        {
            var (from, until) = (link.NotBefore.ToUniversalTime(), link.NotAfter.ToUniversalTime());
            if (from <= DateTime.UtcNow && DateTime.UtcNow <= until) continue;
            var problem = until < DateTime.UtcNow
                ? $"expired at {until:u} ({link.Subject}). Renew it"
                : $"is not valid until {from:u} ({link.Subject}). Check this machine's clock";
            throw trust.CustomTrustStore.Contains(link)
                ? Invalid("authority", files.Authority, problem) : Invalid("certificate", files.Certificate, problem);
        }
        throw Invalid("certificate", files.Certificate,
            chain.ChainStatus is [{ Status: X509ChainStatusFlags.NotValidForUsage }]
                ? "must allow both serverAuth and clientAuth, because a node accepts and dials"
                : $"is not signed by an authority in {files.Authority} ({ProblemsOf(chain)}). That file needs the "
                    + "root certificate, and the node's certificate must be followed by any intermediate ones");
    }

    private static X509Certificate2 WithKey(string pem, string key, string password)
    {
        using var certificate = key.Contains($"{PemStart}ENCRYPTED", StringComparison.Ordinal)
            ? X509Certificate2.CreateFromEncryptedPem(pem, key, password) : X509Certificate2.CreateFromPem(pem, key);
        // On Windows, TLS cannot use the in-memory key that a PEM import creates.
        return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pfx), password: null);
    }

    private static X509Certificate2Collection CertificatesIn(string pem)
    {
        X509Certificate2Collection all = [];
        all.ImportFromPem(pem);
        // The import skips a damaged block, which would silently remove an authority from a bundle.
        return all.Count > 0 && all.Count == pem.AsSpan().Count($"{PemStart}CERTIFICATE-")
            ? all : throw new CryptographicException("a CERTIFICATE block is missing or damaged");
    }

    /// <summary>Honours a byte order mark, and separates blocks that were concatenated without a line break.</summary>
    private static string TextOf(byte[] contents)
    {
        using var reader = new StreamReader(new MemoryStream(contents));
        return reader.ReadToEnd().Replace(PemStart, $"\n{PemStart}", StringComparison.Ordinal);
    }

    private static bool IsPem(string text) => text.Contains(PemStart, StringComparison.Ordinal);

    private static T Load<T>(string setting, string path, string problem, Func<T> load)
    {
        try
        {
            return load();
        }
        catch (Exception e)
            when (e is CryptographicException or ArgumentException or IOException or UnauthorizedAccessException)
        {
            throw Invalid(setting, path, $"{problem}: {e.Message.TrimEnd('.')}");
        }
    }

    private static FloodConfigurationException Invalid(string setting, string path, string problem) =>
        new($"{TlsFiles.Section}.{setting} = {path} {problem}.");
}
