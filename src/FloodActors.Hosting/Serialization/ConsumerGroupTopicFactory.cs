using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace FloodActors.Hosting;

/// <summary>Chooses the codec of a consumer group that was registered without JSON metadata.</summary>
internal static class ConsumerGroupTopicFactory
{
    /// <summary>
    /// Returns a topic that reads what producers write with <see cref="Flood.Topic{T}(string)"/> or with
    /// <see cref="JsonSerializerOptions.Web"/>, whose names are in camel case and whose numbers may be quoted.
    /// </summary>
    [RequiresUnreferencedCode("Uses System.Text.Json reflection.")]
    [RequiresDynamicCode("Uses System.Text.Json reflection.")]
    public static FloodTopic<T> Of<T>(Flood flood, string name)
    {
        if (FloodCodecSetup.Find<T>(flood) is not null) return flood.Topic<T>(name);
        // Text and bytes keep their default codecs, because a consumer group also accepts them as JSON strings.
        if (typeof(T) == typeof(string) || typeof(T) == typeof(byte[])) return flood.Topic<T>(name);
        try
        {
            return flood.Topic(name, FloodCodec.Json<T>(JsonSerializerOptions.Web));
        }
        catch (InvalidOperationException)
        {
            // The web options cannot describe a type that has two members whose names differ only in case.
            return flood.Topic<T>(name);
        }
    }
}
