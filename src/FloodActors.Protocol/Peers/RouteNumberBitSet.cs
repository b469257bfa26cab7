using FloodActors.Log;

namespace FloodActors.Peers;

/// <summary>
/// A counted set of route numbers. A route number is a small local index that stands for one publishing node's
/// broadcast tree.
/// </summary>
internal sealed class RouteNumberBitSet
{
    private PeerBitSet _bits;
    private int _lowest; // no route in the set is lower

    public int Count { get; private set; }

    public bool Contains(int route) => _bits.Contains(route);

    public bool Add(int route)
    {
        if (Contains(route)) return false;
        _bits.Add(route);
        _lowest = Count++ == 0 ? route : Math.Min(_lowest, route);
        return true;
    }

    /// <summary>Adds all routes of another set.</summary>
    public void Add(RouteNumberBitSet others)
    {
        foreach (var route in others._bits) Add(route);
    }

    public bool Remove(int route)
    {
        if (!Contains(route)) return false;
        _bits.Remove(route);
        Count--;
        return true;
    }

    /// <summary>Counts the routes that are in both sets.</summary>
    public int CountShared(RouteNumberBitSet other) => _bits.CountShared(other._bits);

    /// <summary>Removes and returns the lowest route.</summary>
    public bool TryTake(out int route)
    {
        while (Count > 0 && !Contains(_lowest)) _lowest++;
        return Remove(route = _lowest);
    }
}
