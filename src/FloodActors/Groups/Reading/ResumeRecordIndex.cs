using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// Finds the last record that a group's previous member wrote on this node, from which the next member resumes. The
/// search goes backwards through the log and notes the records of all groups, so that other members need not repeat it.
/// </summary>
internal sealed class ResumeRecordIndex
{
    private const int FirstWindow = 1024;

    private readonly SemaphoreSlim _searching = new(1);
    // The last record of each group from _from to _before. It is cleared when most of that range is outdated.
    private readonly Dictionary<string, (long Position, GroupMessageDto Record)> _last = [];
    private long _from;
    private long _before;

    /// <summary>Returns the group's last own record that has a resume position, or null if the log has none.</summary>
    public async Task<GroupMessageDto?> FindAsync(Flood flood, string groupId)
    {
        await _searching.WaitAsync().ConfigureAwait(false);
        try
        {
            var (first, end) =
                await flood.CreateLogReader().GetBoundsAsync(CancellationToken.None).ConfigureAwait(false);
            // Start again if it would cost more to search the new part of the log than to repeat the earlier search.
            if (end - _before > _before - Math.Max(first, _from))
            {
                _last.Clear();
                _from = _before = end;
            }
            await SearchAsync(flood, _before, end).ConfigureAwait(false);
            _before = end;
            for (long window = FirstWindow; _from > first && Find() is null; window *= 4)
            {
                var from = Math.Max(first, _from - window);
                await SearchAsync(flood, from, _from).ConfigureAwait(false);
                _from = from;
            }
            return Find();

            // A record before _from comes from a search that has failed, and may not be the last.
            GroupMessageDto? Find() => _last.TryGetValue(groupId, out var last)
                && last.Position >= Math.Max(first, _from) ? last.Record : null;
        }
        finally
        {
            _searching.Release();
        }
    }

    private async Task SearchAsync(Flood flood, long from, long before)
    {
        var own = new FloodRange
        {
            Topic = GroupMessageDto.Topic, From = from, Before = before, Where = message => message.IsOwn,
        };
        await foreach (var message in flood.ReadAsync(own).ConfigureAwait(false))
        {
            if (ConsumerGroupKeyFormat.GroupIdIn(message.Body.Span) is not { } name
                || _last.GetValueOrDefault(name).Position > message.Position) continue;
            try
            {
                var record = GroupMessageCodec.Parse(message.Body.Span);
                _ = GroupMessageCodec.Decode(record);
                if (record.ResumePosition > 0 && record.ResumePosition <= message.Position)
                    _last[name] = (message.Position, record);
            }
            catch (InvalidDataException)
            {
                // The group's member reports an invalid record when it reads the log forwards.
            }
        }
    }
}
