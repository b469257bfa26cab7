using Akka.Actor;
using FloodActors.Peers;

namespace FloodActors.Remoting;

/// <summary>
/// Keeps the address of each of a flood's outbound links registered in the <see cref="DialResultRegistry"/>. An address
/// is registered before the link's first handshake, and released when the link's actor stops.
/// </summary>
internal sealed class DialledAddressRegistrations(DialResultRegistry dials)
{
    private readonly Dictionary<IActorRef, Address> _byLink = [];

    /// <summary>
    /// Registers the address of an actor path that a link is about to dial. Returns null for a local path.
    /// </summary>
    public Address? Begin(string path)
    {
        // Use Akka's parser, which may normalize the host, so that Akka's later lookups match.
        if (!ActorPath.TryParse(path, out var parsed) || parsed.Address.HasLocalScope) return null;
        dials.Add(parsed.Address);
        return parsed.Address;
    }

    public void Assign(Address? address, IActorRef link)
    {
        if (address is not null) _byLink.Add(link, address);
    }

    public void End(IActorRef link)
    {
        if (_byLink.Remove(link, out var address)) dials.Remove(address);
    }

    public void EndAll()
    {
        foreach (var address in _byLink.Values) dials.Remove(address);
        _byLink.Clear();
    }

    /// <summary>Returns what the transport has found at the address of a link to the flood with this path.</summary>
    public DialAnswer AnswerOf(IActorRef link, string path)
    {
        if (!_byLink.TryGetValue(link, out var dialled) || dials.Find(dialled) is not { } dial) return default;
        if (dial.IsUnverifiable) return new(DialOutcome.Unverifiable);
        if (dial.IsRefused) return new(DialOutcome.Refused);
        if (dial.Problem is not null) return new(DialOutcome.Failed) { IsHandshakeRejected = dial.IsHandshakeRejected };
        if (dial.Announced?.WithProtocol(dialled.Protocol) is not { } announced) return default;
        var advertised = dial.IsNonCanonical(dialled) && FloodAddress.TryParse($"{announced}", path, out var parsed)
            && parsed.Path == path ? parsed : null;
        return new(dial.IsOwnListener ? DialOutcome.AnsweredBySelf : DialOutcome.Answered, advertised);
    }

    /// <summary>
    /// Returns a hint for users on why a dialled address is unreachable, and whether the cause is a misconfiguration.
    /// </summary>
    public (string? Hint, bool IsFault) HintFor(IActorRef link)
    {
        if (!_byLink.TryGetValue(link, out var dialled) || dials.Find(dialled) is not { } dial) return default;
        if (dial.Announced is not { } own || !dial.IsNonCanonical(dialled))
            return (Shortened(dial.Problem, dialled), dial.IsTlsMismatch);
        var hostPort = $"{own.Host}:{own.Port}";
        return own.System == dialled.System
            ? ($"the node there announces itself as {hostPort}: write that", true)
            : ($"the node there announces itself as {own.System}@{hostPort}: "
                + $"write {dialled.Protocol}://{own.System}@{hostPort}", true);
    }

    /// <summary>
    /// Removes the dialled address from an error text, because the surrounding message already names the address.
    /// </summary>
    private static string? Shortened(string? problem, Address dialled)
    {
        var at = problem?.IndexOf($" tcp://{dialled.System}@", StringComparison.Ordinal) ?? -1;
        return at < 0 ? problem : problem![..at];
    }
}
