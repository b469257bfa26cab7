using System.Net.Security;
using System.Reflection;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using FloodActors.Diagnostics;

namespace FloodActors.Remoting.Sockets;

/// <summary>
/// Supplies the current certificate of a <see cref="DotNettySslSetup"/>. The certificate can rotate if the setup has an
/// <see cref="Akka.IO.TlsCertificateSource"/>.
/// <para>
/// Like Akka's own transport, this class asks for the certificate before listening, for each connection, and once a
/// minute.
/// </para>
/// </summary>
/// <remarks>
/// This class calls three methods of Akka's internal <c>SslSettings</c> by reflection. The public
/// <see cref="DotNettySslSetup.Certificate"/> is not enough, because it neither waits for the first certificate nor
/// logs rotations and failures. If an Akka release lacks the methods, this class warns and uses the public property.
/// </remarks>
internal sealed class RotatingCertificateProvider
{
    /// <summary>
    /// How often to ask the certificate source for a new certificate. The source refreshes only when asked, so without
    /// polling an idle node would keep an outdated certificate.
    /// </summary>
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMinutes(1);

    private readonly Func<ILoggingAdapter, Task> _load;
    private readonly Func<ILoggingAdapter, X509Certificate2> _get;
    private readonly Action<ILoggingAdapter> _poll;
    private readonly ILoggingAdapter _log;
    private volatile CachedCertificateContext? _cached;

    public RotatingCertificateProvider(DotNettySslSetup setup, ILoggingAdapter log)
    {
        _log = log;
        const BindingFlags any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
        var settings = typeof(DotNettySslSetup).GetProperty("Settings", any)?.GetValue(setup);
        if (Bind<Func<ILoggingAdapter, Task>>("ValidateCertificateAsync") is { } load
            && Bind<Func<ILoggingAdapter, X509Certificate2>>("GetCertificate") is { } get
            && Bind<Action<ILoggingAdapter>>("PollSource") is { } poll)
        {
            (_load, _get, _poll) = (load, get, poll);
            return;
        }
        log.Warning(
            "With this version of Akka.Remote, a TlsCertificateSource must have loaded before the system starts, and "
                + "its changes are not logged. If the system uses one, set {Section}.flood.sockets = off.",
            SocketSettings.Section);
        (_load, _get, _poll) = (_ => Task.CompletedTask, _ => setup.Certificate, _ => { });

        T? Bind<T>(string name)
            where T : Delegate => settings?.GetType().GetMethod(name, any, [typeof(ILoggingAdapter)]) is { } method
            ? (T?)Delegate.CreateDelegate(typeof(T), settings, method, throwOnBindFailure: false)
            : null;
    }

    /// <summary>The certificate for a new connection.</summary>
    /// <exception cref="AuthenticationException">The source has no usable certificate.</exception>
    public SslStreamCertificateContext Current
    {
        get
        {
            try
            {
                return ContextOf(_get(_log));
            }
            catch (Exception e)
            {
                // An application's callback can throw anything. The caller logs handshake failures once per host.
                throw new AuthenticationException(
                    $"This node has no usable certificate: {ExceptionText.WithCauses(e)}");
            }
        }
    }

    /// <summary>
    /// Waits for the first certificate, and keeps the source up to date until the token is cancelled.
    /// </summary>
    /// <exception cref="Akka.Configuration.ConfigurationException">There is no usable certificate.</exception>
    public async Task Start(IScheduler scheduler, CancellationToken shutdown)
    {
        await _load(_log).ConfigureAwait(false);
        ContextOf(_get(_log));
        // The timer callback needs no error handling, because Akka's polling method logs its own failures.
        var polling = scheduler.Advanced.ScheduleRepeatedlyCancelable(
            s_pollInterval, s_pollInterval, () => _poll(_log));
        shutdown.Register(polling.Cancel);
    }

    /// <summary>
    /// Returns the TLS context for a certificate. The context is cached, because creating it builds the certificate
    /// chain.
    /// </summary>
    private SslStreamCertificateContext ContextOf(X509Certificate2 certificate)
    {
        // Compare by reference. If the application reloads an equal certificate, it may dispose the old instance that
        // the cached context uses.
        if (_cached is { } cached && ReferenceEquals(cached.Certificate, certificate)) return cached.Context;
        var context = ReloadingCertificateFile.CreateContext(certificate);
        _cached = new CachedCertificateContext(certificate, context);
        return context;
    }

    private sealed record CachedCertificateContext(X509Certificate2 Certificate, SslStreamCertificateContext Context);
}
