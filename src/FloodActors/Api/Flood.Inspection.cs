using FloodActors.Topics;

namespace FloodActors;

/// <content>Supports the dashboard and the CLI.</content>
public sealed partial class Flood
{
    /// <summary>Returns the open copies of each map, by topic.</summary>
    internal Task<ILookup<string, IOpenMap>> FindOpenMapsAsync() =>
        Invoke(_ => _shared.Sinks.Where(sink => sink.IsListed).OfType<IOpenMap>().ToLookup(map => map.Topic));

    /// <summary>Returns a message that has not been appended, so that it can be decoded or shown.</summary>
    internal FloodMessage Preview(PayloadKind kind, byte[] header, ReadOnlyMemory<byte> body, string origin = "") =>
        new(default, kind, body, new Origin(0, origin, ""), position: -1, 0, null, 0, _shared.Codec)
        {
            Header = header,
        };

    /// <summary>Warns if the node knows a topic whose name differs from this one only in case.</summary>
    internal void CheckTopicCase(string topic) => Tell((_, _) => _shared.Diagnostics!.TopicCase.CheckTopic(topic));
}
