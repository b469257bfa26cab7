using Akka.Actor;
using FloodActors.Presence;

namespace FloodActors.Queries;

/// <summary>
/// Receives direct messages from peers, and acknowledges each with its id. Both travel as byte arrays, which every
/// actor system can serialize.
/// </summary>
internal sealed class DirectMessageReceiver(
    Flood flood, Action<DirectMessage> onMessage, ReplyTracker<Address> acknowledgements) : UntypedActor
{
    private const int IdBytes = 16;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case byte[] { Length: IdBytes } id:
                acknowledgements.OnReply(new Guid(id), Sender.Path.Address);
                break;
            case byte[] bytes:
                if (!DirectMessageCodec.TryDecode(bytes, out var decoded, out var problem))
                {
                    InvalidRecords.Report(flood, DirectMessage.Topic, Sender.Path.Address.ToString(), problem);
                    break;
                }
                onMessage(decoded);
                Sender.Tell(decoded.Id.ToByteArray());
                break;
            default:
                Unhandled(message);
                break;
        }
    }
}
