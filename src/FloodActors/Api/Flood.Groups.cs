using Akka.Event;
using FloodActors.Groups.Ledger;
using FloodActors.Storage;

namespace FloodActors;

/// <content>Methods that the FloodActors.Together package calls to implement consumer groups. Applications do not need
/// them.</content>
public sealed partial class Flood
{
    /// <summary>
    /// Serializes a message with its id, publisher and header, so that a copy can be kept after the message has been
    /// deleted from the log.
    /// </summary>
    /// <param name="message">The message.</param>
    internal static byte[] ExportMessage(FloodMessage message)
    {
        ArgumentNullException.ThrowIfNull(message);
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(message.Id.High);
        writer.Write(message.Id.Low);
        writer.Write((byte)message.Kind);
        writer.Write(message.Author.Incarnation);
        writer.Write(message.Author.Name);
        writer.Write(message.Author.Stream);
        writer.Write((ushort)(message.Header?.Length ?? 0));
        writer.Write(message.Header ?? []);
        writer.Write(message.Encoded.Span);
        return bytes.ToArray();
    }

    /// <summary>
    /// Restores a message that <see cref="ExportMessage"/> serialized, without appending it to the log.
    /// </summary>
    /// <param name="exported">The serialized message.</param>
    /// <param name="position">The <see cref="FloodMessage.Position"/> of the restored message.</param>
    /// <exception cref="InvalidDataException">The bytes are not an exported message.</exception>
    internal FloodMessage ImportMessage(byte[] exported, long position)
    {
        using var reader = new BinaryReader(new MemoryStream(exported));
        try
        {
            var (id, kind) = (new MessageId(reader.ReadUInt64(), reader.ReadUInt64()), (PayloadKind)reader.ReadByte());
            var origin = new Origin(reader.ReadUInt64(), reader.ReadString(), reader.ReadString());
            var headerLength = reader.ReadUInt16();
            var header = reader.ReadBytes(headerLength);
            if (!Enum.IsDefined(kind) || header.Length != headerLength
                || MessageHeader.Validate(header) is not null || origin.WireSize > Origin.MaxWireSize
                || Wire.LinkCodec.HasControls(origin.Name + origin.Stream))
                throw new InvalidDataException("the exported message is malformed");
            return new FloodMessage(
                id, kind, exported.AsMemory((int)reader.BaseStream.Position), origin, position, DateTime.UtcNow.Ticks,
                from: origin.Name, hops: 1, _shared.Codec)
            {
                Header = header.Length > 0 ? header : null,
            };
        }
        catch (Exception e) when (e is IOException or FormatException)
        {
            throw new InvalidDataException("the exported message is truncated", e);
        }
    }

    /// <summary>
    /// Declares that a member of a consumer group runs on this node. The member then keeps the store from deleting
    /// messages that the group has not handled. A node without a member protects those messages by reading the progress
    /// that the group replicates to all nodes.
    /// </summary>
    /// <param name="topic">The topic that the group consumes.</param>
    /// <param name="group">The name of the group.</param>
    /// <param name="lag">Returns the group's lag, which becomes <see cref="NamedSubscriber.Behind"/>.</param>
    /// <returns>The registration. Dispose it when the member stops.</returns>
    internal IAsyncDisposable RegisterGroupMember(string topic, string group, Func<long> lag)
    {
        Tell((_, _) => _shared.Diagnostics!.TopicCase.CheckTopic(topic));
        return _shared.GroupLags.Register(
            topic, group, lag, ConsumerGroupRetentionGuard.Of(this).RegisterMember(topic, group));
    }

    /// <summary>
    /// Returns true if a durable name on this node belongs to a consumer group. Earlier releases did not mark a group's
    /// offset, so a checkpoint that this node has written counts too.
    /// </summary>
    internal Task<bool> IsGroupAsync(string name, string? topic) => Invoke(node =>
    {
        var (durable, hash) = (node.State.Subscribers.Durable, ConsumerGroupKeyFormat.Hash(topic, name));
        return durable.IsGroup(name, topic) || (topic is not null && durable.Find(name, topic) is null
            && node.State.Keys.Latest(ConsumerGroupKeyFormat.Topic).Any(value =>
                value.IsOwn && ConsumerGroupKeyFormat.IsCheckpoint(value.Key!)
                && ConsumerGroupKeyFormat.HashIn(value.Key!) == hash));
    });

    /// <summary>
    /// Makes the changes on other nodes that deleting a consumer group's offset requires. Returns the result of the
    /// deletion, or null if the caller is to delete the local offset.
    /// </summary>
    private async Task<bool?> ForgetGroupAsync(string name, string topic)
    {
        var group = ConsumerGroupKeyFormat.GroupOfOffset(name);
        if (ConsumerGroupRetentionGuard.Of(this).HasMember(topic, group)) return false;
        if (IGroupAdministration.Of(this, topic, group) is not { } administration)
        {
            if (name == group) return null;
            Log.Warning("The group '{Group}' is not deleted: that needs the package FloodActors.Together", group);
            return false;
        }
        var isRunning = (await administration.FindMembersAsync().ConfigureAwait(false)).Count > 0;
        if (name == group)
        {
            // Deleting a former member's offset keeps the group, which may only be scaled to zero.
            if (!isRunning) await DiscardAsync(name, topic, message: null).ConfigureAwait(false);
            return null;
        }
        if (isRunning) return false;
        if (!await administration.DeleteAsync().ConfigureAwait(false)) return null;
        await Invoke(node => node.State.Subscribers.Durable.Forget(name, topic)).ConfigureAwait(false);
        return true;
    }
}
