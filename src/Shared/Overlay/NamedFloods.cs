using Akka.Actor;
using Akka.Configuration;

namespace FloodActors.Overlays;

/// <summary>
/// Starts and holds, by name, the floods whose peers are discovered by an actor. The name of a flood that has ended can
/// be reused.
/// </summary>
/// <param name="system">The actor system.</param>
/// <param name="kind">The name prefix of the discovery actors.</param>
/// <param name="read">Reads the discovery settings of a named flood.</param>
/// <param name="prepare">
/// Validates the settings before the flood starts, and returns a function that describes the flood's discovery actor.
/// </param>
/// <param name="create">Creates the public handle of a flood and its discovery actor.</param>
internal sealed class NamedFloods<T, TSettings>(
    ExtendedActorSystem system, string kind, Func<Config, string, TSettings> read,
    Func<TSettings, Func<Flood, Props>> prepare, Func<Flood, TSettings, IActorRef, T> create)
    where T : class
{
    private readonly object _gate = new();
    private readonly Dictionary<string, (Flood Flood, T Handle)> _floods = [];
    private int _starts;

    public T GetOrStart(string name)
    {
        lock (_gate) return Running(name) ?? StartLocked(name, () => Flood.Get(system, name), null);
    }

    /// <exception cref="InvalidOperationException">The flood is already running.</exception>
    public T Start(
        string name, FloodCallbacks? callbacks, Func<FloodSettings, FloodSettings>? configureFlood,
        Func<TSettings, TSettings>? configure)
    {
        lock (_gate)
        {
            if (Running(name) is null)
                return StartLocked(name, () => Flood.Start(system, callbacks, configureFlood, name), configure);
            throw new InvalidOperationException(
                $"The flood '{name}' of system '{system.Name}' is already running; use {typeof(T).Name}.Get.");
        }
    }

    private T StartLocked(string name, Func<Flood> start, Func<TSettings, TSettings>? configure)
    {
        var settings = read(system.Settings.Config, name);
        if (configure is not null) settings = configure(settings);
        var propsOf = prepare(settings);
        var flood = start();
        // During the shutdown of the actor system, Flood.Get returns the node that has left.
        if (_floods.TryGetValue(name, out var known) && known.Flood == flood) return known.Handle;
        flood.ExpectPeers(true);
        // Each actor gets a unique name, because the actor of an earlier flood with this name may still be stopping.
        var actor = system.SystemActorOf(
            propsOf(flood), ++_starts > 1 ? $"{kind}-{name}-{_starts}" : $"{kind}-{name}");
        return (_floods[name] = (flood, create(flood, settings, actor))).Handle;
    }

    private T? Running(string name) =>
        _floods.TryGetValue(name, out var entry) && !entry.Flood.Completion.IsCompleted ? entry.Handle : null;
}

/// <summary>Provides an Akka <c>Ask</c> for a helper actor that stops when its flood node ends.</summary>
internal static class FloodAskExtensions
{
    /// <summary>Like <c>Ask</c>, but fails if the flood has ended, because then the actor no longer answers.</summary>
    /// <exception cref="ObjectDisposedException">The node has ended.</exception>
    public static async Task<T> AskAsync<T>(
        this Flood flood, IActorRef actor, object question, CancellationToken cancellation)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var answer = actor.Ask<T>(question, Timeout.InfiniteTimeSpan, waiting.Token);
        // AskAsync must throw once the flood has ended, even though the actor can still answer for a moment after that.
        // If both tasks are already complete, WhenAny returns its first argument, so flood.Completion comes first.
        if (await Task.WhenAny(flood.Completion, answer).ConfigureAwait(false) == answer)
            return await answer.ConfigureAwait(false);
        await waiting.CancelAsync().ConfigureAwait(false);
        throw new ObjectDisposedException(flood.Name, (await flood.Completion.ConfigureAwait(false)).Reason);
    }
}
