using FloodActors.Log;

namespace FloodActors.Tests;

/// <summary>Records what the components of a node's state log.</summary>
internal sealed class NodeLogRecorder : INodeLogger
{
    public List<FloodEvent> Events { get; } = [];

    public List<string> Warnings { get; } = [];

    public void LogEvent(FloodEvent @event) => Events.Add(@event);

    public void Warn(string text) => Warnings.Add(text);
}
