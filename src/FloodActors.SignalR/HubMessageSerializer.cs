using System.Buffers;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace FloodActors.SignalR;

/// <summary>Serializes hub messages in each protocol, such as JSON, that the clients of one hub may use.</summary>
/// <param name="resolver">The registered protocols.</param>
/// <param name="supported">The names of the hub's protocols, or null for all.</param>
internal sealed class HubMessageSerializer(IHubProtocolResolver resolver, IList<string>? supported)
{
    private readonly IHubProtocol[] _protocols =
    [
        .. resolver.AllProtocols.Where(
            protocol => supported?.Contains(protocol.Name, StringComparer.OrdinalIgnoreCase) ?? true),
    ];

    public static SerializedMessage[] Serialize(HubMessage message, IHubProtocol protocol) =>
        [new(protocol.Name, protocol.GetMessageBytes(message))];

    public SerializedMessage[] Serialize(HubMessage message)
    {
        var payloads = new SerializedMessage[_protocols.Length];
        for (var i = 0; i < payloads.Length; i++)
            payloads[i] = new(_protocols[i].Name, _protocols[i].GetMessageBytes(message));
        return payloads;
    }

    /// <summary>Parses a completion that the client's server relayed without knowing the result's type.</summary>
    /// <exception cref="InvalidDataException">The payload is not a completion.</exception>
    public CompletionMessage ParseCompletion(SerializedMessage payload, Type resultType)
    {
        var input = new ReadOnlySequence<byte>(payload.Serialized);
        return Array.Find(_protocols, protocol => protocol.Name == payload.ProtocolName) is { } found
            && found.TryParseMessage(ref input, new ResultTypeBinder(resultType), out var message)
            && message is CompletionMessage completion
                ? completion
                : throw new InvalidDataException(
                    $"The client's result is not valid in '{UntrustedTextSanitizer.Escape(payload.ProtocolName)}'.");
    }

    private sealed class ResultTypeBinder(Type resultType) : IInvocationBinder
    {
        public Type GetReturnType(string invocationId) => resultType;

        public IReadOnlyList<Type> GetParameterTypes(string methodName) => throw NotACompletion();

        public Type GetStreamItemType(string streamId) => throw NotACompletion();

        private static InvalidDataException NotACompletion() => new("The message is not a completion.");
    }
}
