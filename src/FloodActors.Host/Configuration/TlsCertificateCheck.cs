using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using FloodActors.Sections;

namespace FloodActors.Host.Configuration;

/// <summary>
/// Validates the configured certificate before Akka loads it. For a missing file or a wrong password, Akka reports an
/// OpenSSL error that names neither the setting nor the file.
/// </summary>
internal static class TlsCertificateCheck
{
    private const string Tcp = "akka.remote.dot-netty.tcp";
    private const string Certificate = $"{Tcp}.ssl.certificate";

    /// <exception cref="HostException">TLS is on, and its certificate cannot be used.</exception>
    public static void Check(Config config)
    {
        if (!config.GetBoolean($"{Tcp}.enable-ssl", false)) return;
        if (config.GetBoolean($"{Certificate}.use-thumbprint-over-file", false)) return;
        var path = config.GetString($"{Certificate}.path", "");
        // Skip the check if the certificate comes from a certificate store or a folder. Akka's own errors for those are
        // clear.
        if (!string.IsNullOrWhiteSpace(config.GetString($"{Certificate}.common-name", "")) || Directory.Exists(path))
            return;
        if (string.IsNullOrEmpty(path))
            throw HostException.Usage(
                $"{Certificate}.path is not set: with {Tcp}.enable-ssl = on a node needs a certificate (.pfx).");
        TlsFiles.ThrowIfNoPath($"{Certificate}.path", path);
        try
        {
            using var certificate = X509CertificateLoader.LoadPkcs12FromFile(
                path, config.GetString($"{Certificate}.password", ""));
            if (!certificate.HasPrivateKey)
                throw HostException.Usage(
                    $"{Named(path)} has no private key; a node needs the private key of its certificate.");
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException)
        {
            throw HostException.Usage(Explain(path, e), e);
        }
    }

    private static string Explain(string path, Exception e)
    {
        if (!File.Exists(path))
            return $"{Named(path)}: there is no such file. A relative path starts at the current directory.";
        if (!CanRead(path)) return $"{Named(path)}: this user may not read the file.";
        return $"{Named(path)} cannot be opened: it is not PKCS#12 (.pfx), or {Certificate}.password is wrong "
            + $"({e.Message}).";
    }

    private static bool CanRead(string path)
    {
        try
        {
            using var file = File.OpenRead(path);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static string Named(string path) =>
        Path.IsPathRooted(path)
            ? $"{Certificate}.path = {path}"
            : $"{Certificate}.path = {path} ({Path.GetFullPath(path)})";
}
