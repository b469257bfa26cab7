using System.Diagnostics;
using FloodActors.Groups.Ledger;
using FloodActors.Groups.Records;
using GroupKey = (string? Topic, string Name);

namespace FloodActors.Hosting.Admin;

/// <summary>
/// Adds up the handler calls of all consumer groups in the flood, from the checkpoints that every node has. The totals
/// never decrease, and do not jump when members come and go.
/// </summary>
internal sealed class JobCounter
{
    /// <summary>
    /// The period over which a rate is averaged. The counts change only with a member's checkpoint, so the period spans
    /// several checkpoints.
    /// </summary>
    private static readonly TimeSpan RateWindow = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Queue<(long At, GroupKey Group, long Handled)> _recent = new(); // within the rate's window
    private Dictionary<(GroupKey, ulong Member), CheckpointDto>? _previous;
    private (long Handled, long Failed) _totals;
    private long _keyChanges = -1;

    /// <summary>Returns the handler calls since this method was first called.</summary>
    public static async Task<(long Handled, long Failed)> SampleAsync(Flood flood)
    {
        var counter = flood.StateOf<JobCounter>();
        var values = await flood.Services.Ledger.ReadAsync().ConfigureAwait(false);
        lock (counter._gate)
        {
            if (values.KeyChanges > counter._keyChanges) counter.Add(values);
            while (counter._recent.TryPeek(out var oldest) && Stopwatch.GetElapsedTime(oldest.At) > RateWindow)
                counter._recent.Dequeue();
            return counter._totals;
        }
    }

    /// <summary>Returns a group's handled jobs per second, or null if no dashboard takes samples.</summary>
    public double? RateOf(GroupStatus group)
    {
        lock (_gate)
            return _previous is null || group.Topic is null ? null
                : _recent.Where(step => step.Group == (group.Topic, group.Name)).Sum(step => (double)step.Handled)
                    / RateWindow.TotalSeconds;
    }

    private void Add(GroupValues values)
    {
        Dictionary<(GroupKey, ulong), CheckpointDto> current = [];
        var checkpoints =
            from progress in values.Progress
            from checkpoint in progress.Value.Checkpoints
            select (progress.Key, checkpoint, IsOwn: progress.Value.OwnMembers.Contains(checkpoint.Member));
        foreach (var (group, checkpoint, isOwn) in checkpoints)
        {
            current[(group, checkpoint.Member)] = checkpoint;
            // The first checkpoint from another node is only a baseline, because it may cover days of work.
            if (_previous is null || (!_previous.TryGetValue((group, checkpoint.Member), out var last) && !isOwn))
                continue;
            var handled = Math.Max(0, checkpoint.Handled - (last?.Handled ?? 0));
            _totals.Handled += handled;
            _totals.Failed += Math.Max(0, checkpoint.Failed - (last?.Failed ?? 0));
            if (handled > 0) _recent.Enqueue((Stopwatch.GetTimestamp(), group, handled));
        }
        (_previous, _keyChanges) = (current, values.KeyChanges);
    }
}
