namespace FloodActors;

/// <content>State that optional features keep for each node.</content>
public sealed partial class Flood
{
    /// <summary>
    /// Returns the node's instance of a class, which is created once, on first use. All <see cref="Flood"/> objects of
    /// a node share the instance.
    /// </summary>
    internal T StateOf<T>(Func<Flood, T> create)
        where T : class
    {
        var states = _shared.FeatureStates;
        lock (states)
            return (T)(states.TryGetValue(typeof(T), out var state) ? state : states[typeof(T)] = create(this));
    }

    /// <inheritdoc cref="StateOf{T}(Func{Flood, T})"/>
    internal T StateOf<T>()
        where T : class, new() => StateOf(static _ => new T());
}
