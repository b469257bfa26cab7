using System.Runtime.CompilerServices;
using FloodActors.Topics;

namespace FloodActors;

/// <content>Reads the topic's messages from the log.</content>
public sealed partial class FloodTopic<T>
{
    /// <summary>
    /// Reads the topic's messages from this node's log, oldest first. Like <see cref="Flood.ReadAsync"/>, with decoded
    /// values.
    /// </summary>
    /// <param name="range">The messages to read; null for all. The range's topic is ignored.</param>
    /// <param name="onUndecodable">
    /// Called for each undecodable message. If null, such messages are skipped and the first is logged.
    /// </param>
    /// <param name="cancellation">Cancels the read.</param>
    /// <inheritdoc cref="Flood.ReadAsync"/>
    public async IAsyncEnumerable<TopicMessage<T>> ReadAsync(
        FloodRange? range = null, Action<MessageUndecodable>? onUndecodable = null,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        Flood.WarnIfPattern(Name);
        range = (range ?? new FloodRange()) with { Topic = Name };
        onUndecodable ??= UndecodableValueLog.LogFirst(Flood);
        await foreach (var message in Flood.ReadAsync(range, cancellation).ConfigureAwait(false))
        {
            var decision = _reader.Decide(message);
            if (decision.MayLoseMessage && Flood.StateOf<HistoryWarnings>().Log.TryClaimGuess(Name))
                TypeWarningLog.WriteGuess(Flood.Log, decision, Name, nameof(ReadAsync), _reader.Family!);
            if (decision.PassesOver) continue;
            if (_reader.TryRead(message, decision, out var read, out var undecodable)) yield return read;
            else onUndecodable(undecodable);
        }
    }

    /// <summary>All reads of one type on a node count as one reader, because an application may poll.</summary>
    private sealed class HistoryWarnings
    {
        public TypeWarningLog Log { get; } = new();
    }
}
