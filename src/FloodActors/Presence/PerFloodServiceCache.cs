namespace FloodActors.Presence;

/// <summary>Starts one instance of a service for each flood, on first use. A failed start is retried.</summary>
internal sealed class PerFloodServiceCache<TService>(Func<Flood, Task<TService>> start)
{
    public Task<TService> GetAsync(Flood flood)
    {
        var slot = flood.StateOf<Slot>();
        lock (slot)
        {
            if (slot.Service is null or { IsCompleted: true, IsCompletedSuccessfully: false })
                slot.Service = start(flood);
            return slot.Service;
        }
    }

    private sealed class Slot
    {
        public Task<TService>? Service { get; set; }
    }
}
