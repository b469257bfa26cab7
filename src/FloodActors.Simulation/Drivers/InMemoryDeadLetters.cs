using FloodActors.Storage;

namespace FloodActors.Simulation;

/// <summary>The dead-letter table of an <see cref="InMemoryStore"/>.</summary>
internal sealed class InMemoryDeadLetters
{
    private readonly OrderedDictionary<(string, string?, DeadLetterKey), DeadLetterEntry> _rows = [];
    private long _next;
    private long _commandCount;

    /// <summary>All dead letters. The invariant checkers read them.</summary>
    public IEnumerable<DeadLetterEntry> All => _rows.Values;

    public DeadLetterPage Metadata => new(
        [], [.. _rows.Values.Select(row => new DeadLetterMetadata(row.Name, row.Topic, row.Which, row.Cause))],
        _commandCount);

    public InMemoryDeadLetters Copy()
    {
        var copy = new InMemoryDeadLetters { _next = _next, _commandCount = _commandCount };
        foreach (var (key, row) in _rows) copy._rows.Add(key, row);
        return copy;
    }

    public void Write(WriteBatch writeBatch)
    {
        foreach (var entry in writeBatch.DeadLetters)
        {
            var key = (entry.Name, entry.Topic, entry.Which);
            if (entry.Cause == DeadLetterCause.None) _rows.Remove(key);
            else if (_rows.TryGetValue(key, out var row)) _rows[key] = entry with { Number = row.Number };
            else _rows.Add(key, entry with { Number = _next++ });
        }
        foreach (var command in writeBatch.DeadLetterCommands) Apply(command);
    }

    public LogRangePage Read(LogRangeQuery query)
    {
        if (query.DeadLetters!.Name is not { } name)
        {
            return new LogRangePage(query.From, _commandCount)
            {
                DeadLetters = _commandCount == query.From ? new DeadLetterPage([]) : Metadata,
            };
        }
        var (topic, causes) = (query.DeadLetters.Topic, query.DeadLetters.Causes);
        DeadLetterEntry[] found =
        [
            .. _rows.Values.Where(row => row.Name == name && row.Topic == topic && row.Number >= query.From
                && (causes.Length == 0 || (row.Which.IsLogMessage && causes.Contains(row.Cause))))
                .OrderBy(row => row.Number).Take(2),
        ];
        return new LogRangePage(query.From, found.Length > 0 ? found[^1].Number + 1 : query.From)
        {
            DeadLetters = new DeadLetterPage(found),
        };
    }

    private void Apply(DeadLetterCommand command)
    {
        _commandCount++;
        foreach (var (key, row) in _rows.ToList())
        {
            var id = row.Message!.Id;
            if (row.Name != command.Name || row.Topic != command.Topic || !command.Affects(id)) continue;
            if (command.Cause == DeadLetterCause.None) _rows.Remove(key);
            else _rows[key] = row with { Cause = command.Cause };
        }
    }
}
