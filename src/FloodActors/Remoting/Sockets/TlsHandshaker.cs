using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.IO;
using Akka.Remote.Transport.DotNetty;
using FloodActors.Sections;

namespace FloodActors.Remoting.Sockets;

/// <summary>
/// Performs TLS handshakes with the <see cref="TlsFiles"/>, or else with the settings of Akka's own transport. Those
/// come from the system's <see cref="DotNettySslSetup"/> if it has one, and otherwise from the <c>ssl</c> section.
/// </summary>
internal sealed class TlsHandshaker
{
    public const string Section = $"{SocketSettings.Section}.ssl";
    public const string MismatchHint = "The other side probably does not use TLS; enable TLS on all nodes or on none";

    /// <summary>The fatal TLS alert <c>unexpected_message</c>, which <see cref="FrameReader"/> recognizes.</summary>
    private static readonly byte[] s_alert = [0x15, 3, 3, 0, 2, 2, 10];

    private readonly DotNettySslSetup _setup;
    private readonly CertificateValidationCallback _validate;
    private readonly ReloadingCertificateFile? _file;
    private readonly RotatingCertificateProvider? _source;
    private readonly ILoggingAdapter _log;

    /// <param name="setup">The validation settings, and the certificate unless there is a file.</param>
    /// <param name="log">The transport's logger.</param>
    /// <param name="file">The certificate file, which Akka's own transport would not reload.</param>
    private TlsHandshaker(DotNettySslSetup setup, ILoggingAdapter log, ReloadingCertificateFile? file = null)
    {
        (_setup, _log, _file) = (setup, log, file);
        if (file is null) _source = new RotatingCertificateProvider(setup, log);
        else Expiry = new CertificateExpiryMonitor(log);
        _validate = setup.CustomValidator ?? Validator(setup);
    }

    /// <summary>The monitor of the certificate's file; null if Akka supplies the certificate.</summary>
    public CertificateExpiryMonitor? Expiry { get; }

    private TlsCredentials Credentials => _file?.Current ?? new TlsCredentials(_source!.Current);

    /// <summary>Creates a handshaker that always requires a certificate from the configured authority.</summary>
    /// <exception cref="FloodConfigurationException">A file cannot be used.</exception>
    public static TlsHandshaker Read(TlsFiles files, Config config, ILoggingAdapter log)
    {
        if (config.GetBoolean("enable-ssl", false))
            log.Warning("flood.tls replaces the certificate and validator of Akka's TLS settings. Remove enable-ssl.");
        var ignored = config.GetBoolean("ssl.validate-certificate-hostname", false)
            ? SslPolicyErrors.None : SslPolicyErrors.RemoteCertificateNameMismatch;
        var file = new ReloadingCertificateFile(
            TlsFiles.Section, () => TlsCredentials.Read(files), contents => TlsCredentials.Parse(files, contents), log);
        var setup = new DotNettySslSetup(
            file.Current.Certificate.TargetCertificate, suppressValidation: false, requireMutualAuthentication: true,
            (peer, chain, _, errors, _) => Validate(peer, chain, errors & ~ignored));
        return new TlsHandshaker(setup, log, file);

        bool Validate(X509Certificate2? peer, X509Chain? chain, SslPolicyErrors errors)
        {
            const SslPolicyErrors ChainErrors = SslPolicyErrors.RemoteCertificateChainErrors;
            if (chain is not null && TlsCredentials.IsBelowTrustedIntermediate(chain)) errors &= ~ChainErrors;
            if (errors == SslPolicyErrors.None) return true;
            var reason = errors.HasFlag(ChainErrors) && chain is not null ? TlsCredentials.ProblemsOf(chain) : null;
            // Throw instead of returning false, so that the handshake's error has the reason.
            throw new AuthenticationException(
                $"The certificate '{peer?.Subject}' from '{peer?.Issuer}' was rejected ({reason ?? $"{errors}"}). "
                + $"This node trusts {files.Authority}");
        }
    }

    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    public static TlsHandshaker Read(ActorSystem system, Config config, ILoggingAdapter log)
    {
        var setup = system.Settings.Setup.Get<DotNettySslSetup>();
        var ssl = config.GetConfig("ssl");
        if (!setup.HasValue) return Read(ssl, log);
        string[] selectors = ["certificate.path", "certificate.thumbprint", "certificate.common-name"];
        if (selectors.Any(key => !string.IsNullOrEmpty(ssl?.GetString(key, ""))))
            log.Warning("The system has a DotNettySslSetup, so {Section} has no effect.", Section);
        return new TlsHandshaker(setup.Value, log);
    }

    /// <inheritdoc cref="RotatingCertificateProvider.Start"/>
    public Task Start(IScheduler scheduler, CancellationToken shutdown)
    {
        _ = Expiry?.Run(_file!, shutdown);
        return _source?.Start(scheduler, shutdown) ?? Task.CompletedTask;
    }

    /// <exception cref="AuthenticationException">The remote side failed validation or does not use TLS.</exception>
    public async Task<Stream> Dial(Stream connection, Address remote, CancellationToken cancel)
    {
        var own = _setup.RequireMutualAuthentication ? Credentials : null;
        var tls = new SslStream(connection);
        var handshake = tls.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = remote.Host.Trim('[', ']'),
                ClientCertificateContext = own?.Certificate,
                CertificateChainPolicy = own?.Trust?.Clone(),
                // A resumed session would keep the certificates from before a renewal.
                AllowTlsResume = own?.Trust is null,
                RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                    _validate(certificate as X509Certificate2, chain, remote.ToString(), errors, _log),
            },
            cancel);
        await UnwrapRefusal(handshake).ConfigureAwait(false);
        return tls;
    }

    /// <inheritdoc cref="Dial"/>
    public async Task<Stream> Accept(Stream connection, EndPoint? remote)
    {
        var tls = new SslStream(connection);
        var own = Credentials;
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = own.Certificate,
            CertificateChainPolicy = own.Trust?.Clone(),
            AllowTlsResume = own.Trust is null,
        };
        var hasReachedValidation = false;
        if (_setup.RequireMutualAuthentication)
        {
            options.ClientCertificateRequired = true;
            options.RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            {
                hasReachedValidation = true;
                return certificate is X509Certificate2 known ? _validate(known, chain, $"{remote}", errors, _log)
                    : own.Trust is null ? false
                    : throw new AuthenticationException("The peer was rejected, because it sent no certificate");
            };
        }
        try
        {
            await UnwrapRefusal(tls.AuthenticateAsServerAsync(options)).ConfigureAwait(false);
        }
        // A failed TLS negotiation has an inner exception. Without one, the remote side did not send TLS at all.
        catch (AuthenticationException e) when (!hasReachedValidation && e.InnerException is null)
        {
            // Send an alert, which SslStream omits, so that the remote side learns the cause if it is still connected.
            await connection.WriteAsync(s_alert).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new AuthenticationException($"{e.Message} {MismatchHint}");
        }
        return tls;
    }

    /// <summary>Throws a validator's refusal itself, which .NET 11 wraps in an exception without the reason.</summary>
    private static async Task UnwrapRefusal(Task handshake)
    {
        try
        {
            await handshake.ConfigureAwait(false);
        }
        catch (AuthenticationException e) when (e.InnerException is AuthenticationException refusal)
        {
            throw refusal;
        }
    }

    private static CertificateValidationCallback Validator(DotNettySslSetup setup) =>
        (setup.SuppressValidation, setup.ValidateCertificateHostname) switch
        {
            (true, false) => (_, _, _, _, _) => true,
            (true, true) => CertificateValidation.ValidateHostname(),
            (false, false) => CertificateValidation.ValidateChain(),
            (false, true) => CertificateValidation.Combine(
                CertificateValidation.ValidateChain(), CertificateValidation.ValidateHostname()),
        };

    /// <summary>
    /// Reads the <c>ssl</c> section. As in Akka, the certificate is selected by common name first, then by thumbprint,
    /// then by path.
    /// </summary>
    private static TlsHandshaker Read(Config ssl, ILoggingAdapter log)
    {
        var suppress = ssl.GetBoolean("suppress-validation", false);
        var isMutual = ssl.GetBoolean("require-mutual-authentication", true);
        var checksHost = ssl.GetBoolean("validate-certificate-hostname", false);

        var commonName = ssl.GetString("certificate.common-name", "");
        if (!string.IsNullOrWhiteSpace(commonName))
        {
            var store = ssl.GetString("certificate.store-name", "");
            return Rotating(TlsCertificateSource.FromStore(
                commonName, string.IsNullOrWhiteSpace(store) ? nameof(StoreName.My) : store, LocationOf(ssl)));
        }
        // Accept the misspelled key "thumprint" too, as Akka does.
        if (ssl.GetBoolean("certificate.use-thumbprint-over-file", false)
            || ssl.GetBoolean("certificate.use-thumprint-over-file", false))
            return new TlsHandshaker(SetupOf(FromStore(ssl)), log);

        var path = ssl.GetString("certificate.path", "");
        if (string.IsNullOrEmpty(path))
            throw new ConfigurationException(
                $"{Section}.certificate.path is not set: with {SocketSettings.Section}.enable-ssl = on a node needs a "
                + "certificate (.pfx).");
        var flags = ssl.GetStringList("certificate.flags", [])
            .Aggregate(X509KeyStorageFlags.DefaultKeySet, (all, flag) => all | Flag(flag));
        var password = ssl.GetString("certificate.password", "");
        if (Directory.Exists(path))
            return Rotating(TlsCertificateSource.FromFolder(path, password is "" ? null : password, flags));
        TlsFiles.ThrowIfNoPath($"{Section}.certificate.path", path);
        var file = new ReloadingCertificateFile(path, () => [File.ReadAllBytes(path)], Parse, log);
        return new TlsHandshaker(SetupOf(file.Current.Certificate.TargetCertificate), log, file);

        TlsCredentials Parse(byte[][] contents) =>
            new(ReloadingCertificateFile.CreateContext(X509CertificateLoader.LoadPkcs12(contents[0], password, flags)));

        DotNettySslSetup SetupOf(X509Certificate2 certificate) => new(certificate, suppress, isMutual, checksHost);

        TlsHandshaker Rotating(TlsCertificateSource source) =>
            new(DotNettySslSetup.FromSource(source, suppress, isMutual, checksHost, customValidator: null), log);
    }

    private static StoreLocation LocationOf(Config ssl) =>
        ssl.GetString("certificate.store-location", "current-user") switch
        {
            "current-user" => StoreLocation.CurrentUser,
            "local-machine" => StoreLocation.LocalMachine,
            var other => throw new ConfigurationException(
                $"{Section}.certificate.store-location is \"{other}\", and must be current-user or local-machine."),
        };

    private static X509Certificate2 FromStore(Config ssl)
    {
        var thumbprint = ssl.GetString("certificate.thumbprint", "");
        if (string.IsNullOrWhiteSpace(thumbprint))
            throw new ConfigurationException(
                $"{Section}.certificate.thumbprint is not set, and use-thumbprint-over-file is on.");
        var name = ssl.GetString("certificate.store-name", "");
        var location = LocationOf(ssl);
        using var store = new X509Store(name, location);
        store.Open(OpenFlags.ReadOnly);
        var found = store.Certificates.Find(
            X509FindType.FindByThumbprint, thumbprint, validOnly: !ssl.GetBoolean("suppress-validation", false));
        return found.Count > 0
            ? found[0]
            : throw new ConfigurationException(
                $"The store \"{name}\" of {location} has no valid certificate {thumbprint} "
                + $"({Section}.certificate.thumbprint).");
    }

    private static X509KeyStorageFlags Flag(string name) => name switch
    {
        "default-key-set" => X509KeyStorageFlags.DefaultKeySet,
        "exportable" => X509KeyStorageFlags.Exportable,
        "machine-key-set" => X509KeyStorageFlags.MachineKeySet,
        "persist-key-set" => X509KeyStorageFlags.PersistKeySet,
        "user-key-set" => X509KeyStorageFlags.UserKeySet,
        "user-protected" => X509KeyStorageFlags.UserProtected,
        _ => throw new ConfigurationException(
            $"{Section}.certificate.flags has \"{name}\"; there are default-key-set, exportable, machine-key-set, "
            + "persist-key-set, user-key-set and user-protected."),
    };
}
