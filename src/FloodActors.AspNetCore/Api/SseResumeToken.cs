using System.Globalization;
using FloodActors.Hosting.Admin;

namespace FloodActors.AspNetCore;

/// <summary>
/// The position of an <c>/api/events</c> client, sent as the SSE event <c>id</c>. A browser returns the last id when it
/// reconnects, and the stream skips messages that the client already has. After a node restart, the client receives all
/// retained messages. A client that cannot resume is told that it may have missed messages.
/// </summary>
internal sealed class SseResumeToken
{
    private readonly Flood _flood;
    private readonly string _run;
    private readonly (long Position, long KeyChange) _resumedFrom = (-1, 0);
    private long _position = -1;
    private long _keyChange;
    private bool _areKeysInOrder = true;
    private bool _isResuming; // until the replay's first log message

    /// <param name="flood">The node.</param>
    /// <param name="last">The <c>Last-Event-ID</c> header, or null for a new client.</param>
    public SseResumeToken(Flood flood, string? last)
    {
        (_flood, _run) = (flood, flood.StateOf<NodeRun>().Id);
        if (last?.Split('-') is not [var run, var position, var key]) return;
        if (!TryParse(position, out var at) || !TryParse(key, out var changed)) return;
        _isResuming = run == _run;
        if (_isResuming) (_position, _keyChange) = _resumedFrom = (at - 1, changed);
        else RestartLoss = new MessagesMissed(1);
    }

    /// <summary>The notice for a client of an earlier run, whose position this run cannot know; or null.</summary>
    public MessagesMissed? RestartLoss { get; }

    /// <summary>Returns a notice if this event begins a replay that does not reach the client's position.</summary>
    /// <remarks>
    /// The event's own position cannot tell: the stream omits reserved topics, and topic buffers keep older messages.
    /// </remarks>
    public async ValueTask<MessagesMissed?> LossBeforeAsync(FloodEvent floodEvent)
    {
        if (!_isResuming || EventView.MessageOf(floodEvent) is not { Position: >= 0 }) return null;
        _isResuming = false;
        return await _flood.ReplayStartAsync() - _position - 1 is > 0 and var gap ? new MessagesMissed(gap) : null;
    }

    /// <summary>Returns true if the client does not have this event yet, and advances the token.</summary>
    public bool TryAdvance(FloodEvent floodEvent)
    {
        // For a slow client, the node skips superseded values of keys (conflation) and delivers key updates out of
        // order. An update's number then no longer proves that the client has all earlier updates, so the token stops
        // recording that number. A resumed stream repeats values instead of losing them.
        if (floodEvent is ValuesSpared) _areKeysInOrder = false;
        if (EventView.MessageOf(floodEvent) is not { } message) return true;
        if (message.Position < 0)
        {
            if (message.KeyChange <= _resumedFrom.KeyChange) return false;
            if (_areKeysInOrder) _keyChange = message.KeyChange;
            return true;
        }
        if (message.Position <= _resumedFrom.Position) return false;
        _position = Math.Max(_position, message.Position);
        return true;
    }

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{_run}-{_position + 1}-{_keyChange}");

    private static bool TryParse(string text, out long value) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value);

    /// <summary>
    /// Each start of a node gets a random id. Resume tokens with another id are ignored, because log positions and the
    /// counter of key updates may start again from zero after a restart.
    /// </summary>
    private sealed class NodeRun
    {
        public string Id { get; } = Convert.ToHexStringLower(Guid.NewGuid().ToByteArray().AsSpan(0, 4));
    }
}
