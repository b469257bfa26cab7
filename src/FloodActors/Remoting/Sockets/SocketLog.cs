using Akka.Actor;
using Akka.Event;
using FloodActors.Diagnostics;

namespace FloodActors.Remoting.Sockets;

/// <summary>
/// Logs connection events. Any host can connect repeatedly and send invalid data, so only a host's first error is a
/// warning and later errors are logged at debug level.
/// </summary>
/// <param name="log">The transport's logger.</param>
/// <param name="isVerbose">Akka's <c>log-transport</c>: logs every event at debug level.</param>
internal sealed class SocketLog(ILoggingAdapter log, bool isVerbose)
{
    /// <summary>
    /// The maximum number of hosts to warn about, so that an attacker with many addresses cannot exhaust memory.
    /// </summary>
    private const int MaxHosts = 256;

    private readonly HashSet<string> _logged = [];

    public void Opened(Address remote, string how)
    {
        if (isVerbose) log.Debug("{Action} {Address}", how, remote);
    }

    public void Sends(Address remote, int bytes)
    {
        if (isVerbose) log.Debug("Sending a frame of {Bytes} bytes to {Address}", bytes, remote);
    }

    public void Receives(Address remote, int bytes)
    {
        if (isVerbose) log.Debug("Received a frame of {Bytes} bytes from {Address}", bytes, remote);
    }

    public void Ended(Address remote)
    {
        if (isVerbose) log.Debug("The connection with {Address} has ended", remote);
    }

    /// <summary>
    /// Logs a broken connection at debug level. Broken connections are routine, and higher layers report the
    /// consequences.
    /// </summary>
    public void Breaks(Address remote, Exception e) =>
        log.Debug("The connection with {Address} broke: {Reason}", remote, ReasonOf(e));

    /// <summary>Logs a protocol violation by the remote side.</summary>
    public void ProtocolViolation(Address remote, Exception e)
    {
        if (IsFirst(remote.Host))
        {
            log.Warning("The connection with {Address} ends: {Reason}. Logged once for a host.", remote, ReasonOf(e));
        }
        else
        {
            log.Debug("The connection with {Address} ends: {Reason}", remote, ReasonOf(e));
        }
    }

    /// <summary>Logs an unexpected local error.</summary>
    public void Fails(Address remote, Exception e) => log.Error(e, "The connection with {Address} ends", remote);

    /// <summary>Logs that accepting connections is failing.</summary>
    public void CannotAccept(Exception e) =>
        log.Warning("Connections cannot be accepted: {Reason}. Logged once.", ReasonOf(e));

    private static string ReasonOf(Exception e) => ExceptionText.WithCauses(e).TrimEnd('.', ' ');

    private bool IsFirst(string host)
    {
        lock (_logged) return _logged.Count < MaxHosts && _logged.Add(host);
    }
}
