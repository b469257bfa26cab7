namespace FloodActors.Log;

/// <summary>The part of a node's driver through which the components of its state log.</summary>
internal interface INodeLogger
{
    /// <summary>Logs an event. This does not publish it to subscribers.</summary>
    void LogEvent(FloodEvent @event);

    /// <summary>Logs a problem that has no event.</summary>
    void Warn(string text);
}
