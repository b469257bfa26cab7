using System.Diagnostics;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Akka.Event;
using FloodActors.Diagnostics;

namespace FloodActors.Remoting.Sockets;

/// <summary>
/// Reloads this node's certificate when its files change, so that the certificate can be rotated without a restart.
/// Open connections keep the old certificate.
/// </summary>
/// <param name="path">The file or the settings section that the log names.</param>
/// <param name="read">Reads the contents of each file.</param>
/// <param name="parse">Parses the contents, or throws.</param>
/// <param name="log">Receives a line when a file has changed.</param>
internal sealed class ReloadingCertificateFile(
    string path, Func<byte[][]> read, Func<byte[][], TlsCredentials> parse, ILoggingAdapter log)
{
    /// <summary>The minimum interval between reads of the file.</summary>
    private static readonly TimeSpan s_minReadInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private byte[][] _contents = [];
    private long _readAt;
    private TlsCredentials? _current;
    private string? _loggedProblem;

    /// <summary>The certificate for a new connection.</summary>
    /// <exception cref="Exception">The initial certificate is unusable. An unusable replacement is ignored.</exception>
    public TlsCredentials Current
    {
        get
        {
            lock (_gate)
            {
                if (_current is null) Renew(read());
                else if (Stopwatch.GetElapsedTime(_readAt) >= s_minReadInterval) ReloadIfChanged();
                return _current!;
            }
        }
    }

    /// <exception cref="ConfigurationException">The certificate has no accessible private key.</exception>
    public static SslStreamCertificateContext CreateContext(X509Certificate2 certificate) => certificate.HasPrivateKey
        // Build the chain offline, so that a starting node does not download intermediate certificates.
        ? SslStreamCertificateContext.Create(certificate, additionalCertificates: null, offline: true)
        : throw new ConfigurationException(
            $"The certificate of {TlsHandshaker.Section} has no private key, or this user may not read it.");

    private void ReloadIfChanged()
    {
        _readAt = Stopwatch.GetTimestamp();
        try
        {
            var contents = read();
            if (contents.Zip(_contents).Any(file => !file.First.AsSpan().SequenceEqual(file.Second)))
            {
                Renew(contents);
                log.Info("New connections use the updated certificate in {Path}.", path);
            }
            _loggedProblem = null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Akka's certificate.path is being replaced, or was removed after use.
        }
        catch (Exception e) when (e is CryptographicException or ConfigurationException or FloodConfigurationException)
        {
            // The next read tries again, because a file may be partly written, or a certificate not yet valid.
            if (e.Message == _loggedProblem) return;
            _loggedProblem = e.Message;
            log.Warning(
                "{Path} cannot be used, so the previous certificate is kept: {Reason}", path,
                ExceptionText.WithCauses(e));
        }
    }

    private void Renew(byte[][] contents)
    {
        _current = parse(contents);
        (_contents, _readAt) = (contents, Stopwatch.GetTimestamp());
    }
}
