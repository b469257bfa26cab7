using Akka.Event;

namespace FloodActors.Diagnostics;

/// <summary>Warns once for each node if a map has many open copies, as when each request opens its own.</summary>
internal sealed class OpenMapWarning
{
    /// <summary>A few components may each keep a copy on purpose.</summary>
    private const int SuspiciousCopies = 16;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _copies = []; // an entry leaves with its topic's last copy
    private bool _hasWarned;

    public void OnOpened(string topic, ILoggingAdapter log)
    {
        lock (_gate)
        {
            var copies = _copies[topic] = _copies.GetValueOrDefault(topic) + 1;
            if (copies < SuspiciousCopies || _hasWarned) return;
            _hasWarned = true;
        }
        log.Warning(
            "The map '{Topic}' is open {Copies} times. Each MapAsync call makes a copy that stays in memory until it "
                + "is disposed of. Open the map once and keep it, or register it with AddFloodMap and inject "
                + "IFloodMap<T>. Further maps are not logged",
            topic, SuspiciousCopies);
    }

    public void OnClosed(string topic)
    {
        lock (_gate)
            if (--_copies[topic] == 0) _copies.Remove(topic);
    }
}
