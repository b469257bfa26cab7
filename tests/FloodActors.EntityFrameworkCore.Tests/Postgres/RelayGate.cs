using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace FloodActors.EntityFrameworkCore.Tests.Postgres;

internal enum HoldPoint
{
    None,

    /// <summary>The relay has published rows, and has neither deleted nor marked them.</summary>
    AfterPublish,

    AfterDelete,
}

/// <summary>Holds a relay at a point of its work, until <see cref="Point"/> changes.</summary>
internal sealed class RelayGate(Action<HoldPoint>? onHold = null) : DbCommandInterceptor
{
    public HoldPoint Point { get; set; }

    public override async ValueTask<InterceptionResult<int>> NonQueryExecutingAsync(
        DbCommand command, CommandEventData eventData, InterceptionResult<int> result,
        CancellationToken cancellationToken = default)
    {
        if (command.CommandText.Split(' ')[0] is "DELETE" or "UPDATE")
            await PassAsync(HoldPoint.AfterPublish, cancellationToken);
        return result;
    }

    public override async ValueTask<int> NonQueryExecutedAsync(
        DbCommand command, CommandExecutedEventData eventData, int result,
        CancellationToken cancellationToken = default)
    {
        if (command.CommandText.StartsWith("DELETE", StringComparison.Ordinal))
            await PassAsync(HoldPoint.AfterDelete, cancellationToken);
        return result;
    }

    private async Task PassAsync(HoldPoint point, CancellationToken cancellation)
    {
        if (Point != point) return;
        onHold?.Invoke(point);
        await Eventually.Holds(() => Point != point || cancellation.IsCancellationRequested, "the gate opens");
    }
}
