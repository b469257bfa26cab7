namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Opens a separate <see cref="OutboxTable"/>, with its own <c>DbContext</c>, for each caller, so that several tasks
/// can use the database concurrently.
/// </summary>
internal sealed class OutboxDatabase(Func<ValueTask<OutboxTable>> open)
{
    public ValueTask<OutboxTable> OpenAsync() => open();

    public async Task<T> UseAsync<T>(Func<OutboxTable, Task<T>> use)
    {
        using var unsampled = OutboxTable.StartUnsampledActivity();
        var table = await open().ConfigureAwait(false);
        await using (table.ConfigureAwait(false)) return await use(table).ConfigureAwait(false);
    }
}
