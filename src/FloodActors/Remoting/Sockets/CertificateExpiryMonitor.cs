using System.Security.Cryptography.X509Certificates;
using Akka.Event;

namespace FloodActors.Remoting.Sockets;

/// <summary>The period in which a certificate is valid, in UTC.</summary>
internal sealed record CertificateValidity(string Subject, DateTime From, DateTime Until)
{
    /// <summary>
    /// The start of the last tenth of the lifetime, and at most 30 days before its end. The notice is relative, so that
    /// a short-lived certificate that is renewed in time never reaches it.
    /// </summary>
    public DateTime OverdueAt => Until.AddDays(-Math.Min(30, (Until - From).TotalDays / 10));

    public static CertificateValidity Of(X509Certificate2 certificate) =>
        new(certificate.Subject, certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime());

    public bool Includes(DateTime time) => From <= time && time <= Until;
}

/// <summary>
/// Reports that this node's certificate, or an authority above it, is about to expire. Open connections outlive a
/// certificate, so nothing else would show the expiry until a connection breaks.
/// </summary>
internal sealed class CertificateExpiryMonitor(ILoggingAdapter log)
{
    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(5);

    private (CertificateValidity?, double DaysLeft) _reported;

    /// <summary>The time until the first certificate of the chain expires; negative afterwards.</summary>
    public TimeSpan Remaining { get; private set; }

    /// <summary>True if a certificate of the chain has passed <see cref="CertificateValidity.OverdueAt"/>.</summary>
    public bool IsExpiring { get; private set; }

    /// <summary>Checks at once, and then periodically. Each check also loads renewed files.</summary>
    public async Task Run(ReloadingCertificateFile file, CancellationToken shutdown)
    {
        try
        {
            while (!shutdown.IsCancellationRequested)
            {
                Check(file.Current.Chain, DateTime.UtcNow);
                await Task.Delay(s_interval, shutdown).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        catch (Exception e)
        {
            log.Error(e, "The expiry of this node's TLS certificate is no longer monitored. Restart the node");
        }
    }

    /// <summary>Updates the gauges. An overdue renewal is logged once a day, including at the expiry.</summary>
    public void Check(IReadOnlyList<CertificateValidity> chain, DateTime now)
    {
        var overdue = chain.Where(link => link.OverdueAt <= now).MinBy(link => link.Until);
        (Remaining, IsExpiring) = (chain.Min(link => link.Until) - now, overdue is not null);
        if (overdue is null) return;
        var daysLeft = Math.Ceiling((overdue.Until - now).TotalDays);
        if (_reported == (overdue, daysLeft)) return;
        _reported = (overdue, daysLeft);
        log.Warning(
            daysLeft > 0
                ? "The TLS certificate '{Subject}' expires at {Expiry}, and new connections will then fail. Renew it"
                : "The TLS certificate '{Subject}' expired at {Expiry}, so new connections fail. Renew it",
            overdue.Subject, $"{overdue.Until:u}");
    }
}
