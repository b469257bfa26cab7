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

    /// <summary>The validity of the certificate, and of the authorities above it where they are known.</summary>
    public IReadOnlyList<CertificateValidity> Chain { get; private init; } =
        [CertificateValidity.Of(Certificate.TargetCertificate)];

    /// <summary>Returns the contents of the certificate, key and authority files, in that order.</summary>
    /// <exception cref="FloodConfigurationException">A file cannot be read.</exception>
    public static byte[][] Read(TlsFiles files)
    {
        return [Bytes("certificate", files.Certificate), Bytes("key", files.Key), Bytes("authority", files.Authority)];

        static byte[] Bytes(string setting, string path)
        {
            TlsFiles.ThrowIfNoPath($"{TlsFiles.Section}.{setting}", path);
            return File.Exists(path)
                ? Load(setting, path, "cannot be read", () => File.ReadAllBytes(path))
                : throw Invalid(setting, path, "cannot be read: there is no such file");
        }
    }

    /// <summary>Parses the result of <see cref="Read"/>.</summary>
    /// <exception cref="FloodConfigurationException">A node with the same files would refuse this node.</exception>
    public static TlsCredentials Parse(TlsFiles files, byte[][] contents)
    {
        var (pem, key, authority) = (TextOf(contents[0]), TextOf(contents[1]), TextOf(contents[2]));
        if (pem is "") throw Invalid("certificate", files.Certificate, "is empty");
        if (authority is "") throw Invalid("authority", files.Authority, "is empty");
        var chain = IsPem(pem)
            ? Load("certificate", files.Certificate, "is not a PEM certificate", () => CertificatesIn(pem))
            : Load("certificate", files.Certificate, "is neither PEM nor PFX, or flood.tls.password is wrong",
                () => Unlock(files, password => X509CertificateLoader.LoadPkcs12Collection(contents[0], password)));
        var own = IsPem(pem)
            ? FindOwn(files, chain, key)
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
        // The extra store is searched in order, so these precede a reissued copy that a peer sends.
        if (!HasRoot(trust)) trust.ExtraStore.AddRange(trust.CustomTrustStore);
        var validity = Verify(files, own, chain, trust);
        return new(SslStreamCertificateContext.Create(own, chain, offline: true), trust) { Chain = validity };
    }

    /// <summary>
    /// True if a built chain passes through a trusted intermediate authority, and its only fault is the lack of a
    /// trusted root. <see cref="X509Chain"/> has verified the signatures, but accepts only roots as trust anchors.
    /// </summary>
    /// <remarks>In a file that has a root, intermediate certificates only complete the chains to that root.</remarks>
    public static bool IsBelowTrustedIntermediate(X509Chain chain) =>
        !HasRoot(chain.ChainPolicy) && FaultsBelowRoot(chain) == X509ChainStatusFlags.NoError
        && chain.ChainElements.Skip(1).Any(issuer => chain.ChainPolicy.CustomTrustStore.Any(trusted =>
            // Equals would compare only the issuer's name and the serial number, which anyone can copy.
            trusted.RawDataMemory.Span.SequenceEqual(issuer.Certificate.RawDataMemory.Span)
            // OpenSSL does not check the dates of the last certificate in a partial chain.
            && CertificateValidity.Of(trusted).Includes(DateTime.UtcNow)));

    /// <summary>Lists the reasons why a chain is invalid, such as <c>NotTimeValid</c>.</summary>
    public static string ProblemsOf(X509Chain chain) => string.Join(
        ", ", chain.ChainStatus.Select(status => $"{status.Status}: {status.StatusInformation.Trim()}"));

    private static bool HasRoot(X509ChainPolicy trust) =>
        trust.CustomTrustStore.Any(authority => authority.Subject == authority.Issuer);

    private static X509ChainStatusFlags FaultsBelowRoot(X509Chain chain) =>
        chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, (all, one) => all | one.Status)
        & ~(X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot);

    private static CertificateValidity[] Verify(
        TlsFiles files, X509Certificate2 own, X509Certificate2Collection issuers, X509ChainPolicy trust)
    {
        using var chain = new X509Chain { ChainPolicy = trust.Clone() };
        chain.ChainPolicy.ExtraStore.AddRange(issuers);
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid("1.3.6.1.5.5.7.3.1", "serverAuth"));
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid("1.3.6.1.5.5.7.3.2", "clientAuth"));
        if (chain.Build(own) || IsBelowTrustedIntermediate(chain))
            return [.. chain.ChainElements.Select(element => CertificateValidity.Of(element.Certificate))];
        foreach (var link in chain.ChainElements.Select(element => element.Certificate))
        {
            var validity = CertificateValidity.Of(link);
            if (validity.Includes(DateTime.UtcNow)) continue;
            var problem = validity.Until < DateTime.UtcNow
                ? $"expired at {validity.Until:u} ({link.Subject}). Renew it"
                : $"is not valid until {validity.From:u} ({link.Subject}). Check this machine's clock";
            throw trust.CustomTrustStore.Contains(link)
                ? Invalid("authority", files.Authority, problem) : Invalid("certificate", files.Certificate, problem);
        }
        throw Invalid("certificate", files.Certificate,
            FaultsBelowRoot(chain) == X509ChainStatusFlags.NotValidForUsage
                ? "must allow both serverAuth and clientAuth, because a node accepts and dials"
                : $"is not signed by an authority in {files.Authority} ({ProblemsOf(chain)}). That file needs the "
                    + "root certificate, or an intermediate one and no root. The node's file needs any certificates "
                    + "in between");
    }

    /// <summary>Returns the certificate to which a PEM key belongs, wherever it is in the chain.</summary>
    private static X509Certificate2 FindOwn(TlsFiles files, X509Certificate2Collection chain, string key)
    {
        string? reason = null;
        foreach (var candidate in chain)
        {
            try
            {
                return Unlock(files, password => WithKey(candidate.ExportCertificatePem(), key, password));
            }
            catch (Exception e) when (e is CryptographicException or ArgumentException)
            {
                reason ??= e.Message.TrimEnd('.');
            }
        }
        if (!key.Contains("PRIVATE KEY-", StringComparison.Ordinal))
            throw files.Key == files.Certificate
                ? Invalid("certificate", files.Certificate, "has no private key, and flood.tls.key is not set")
                : Invalid("key", files.Key, "has no private key in the PEM format");
        throw Invalid("key", files.Key, key.Contains("DEK-Info:", StringComparison.Ordinal)
            ? "is encrypted in OpenSSL's traditional form, which .NET cannot read. Convert it with "
                + $"`openssl pkcs8 -topk8 -in \"{files.Key}\" -out pkcs8.key`"
            : $"is not the key of {files.Certificate}, or needs another flood.tls.password: {reason}");
    }

    /// <summary>Tries the password as it is, and then without the line end that a secret's file often has.</summary>
    private static T Unlock<T>(TlsFiles files, Func<string, T> open)
    {
        try
        {
            return open(files.Password);
        }
        catch (CryptographicException) when (files.Password is [.., '\r' or '\n'])
        {
            return open(files.Password.TrimEnd('\r', '\n'));
        }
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
