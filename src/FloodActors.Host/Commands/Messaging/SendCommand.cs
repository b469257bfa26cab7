using System.Text.Json;
using System.Threading.Channels;
using FloodActors.AspNetCore.Input;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>
/// Implements <c>flood send</c>. The command starts a short-lived node, appends the messages, and exits once the peer
/// has acknowledged them. If the flood deduplicates by content, a value that was sent before is marked as a repeat; see
/// <see cref="DeduplicationBypass"/>.
/// </summary>
internal sealed class SendCommand(NodeOptions options, string peer, TimeSpan timeout)
{
    /// <summary>The messages that were appended before this node connected to the peer.</summary>
    private readonly List<OutgoingMessage> _initialMessages = [];

    private Flood? _flood;
    private RejectedInputLines? _rejectedLines;

    /// <summary>Sends messages until the channel is completed.</summary>
    /// <param name="messages">The messages to send.</param>
    /// <param name="rejectedLines">
    /// Collects the lines that the flood rejects. If null, a rejection fails the command.
    /// </param>
    public async Task<int> Run(ChannelReader<OutgoingMessage> messages, RejectedInputLines? rejectedLines = null)
    {
        _rejectedLines = rejectedLines;
        using var deadline = new CancellationTokenSource();
        var transient = new TransientNode(options, peer) { Input = messages as ReadAheadQueue };
        NodeActorSystem? node = null;
        try
        {
            node = await transient.JoinAsync(
                flood =>
                {
                    // Start the --timeout clock only now, so that it excludes the program's startup time.
                    deadline.CancelAfter(timeout);
                    return AppendInitialMessages(flood, messages);
                },
                deadline.Token);
            await WaitForAck(deadline.Token);
            if (node.Flood.Settings.MessageId == MessageIdMode.Content)
                await ResendDuplicates(transient.Peer, deadline.Token);
            _initialMessages.Clear();
            await foreach (var message in messages.ReadAllAsync()) await Append(message);
            using var last = new CancellationTokenSource(timeout);
            await WaitForAck(last.Token);
            rejectedLines?.ThrowIfAny();
        }
        catch (OperationCanceledException)
        {
            throw HostException.Failed(
                $"{peer} did not acknowledge the message within {timeout.TotalSeconds:0} s{transient.Diagnosis}. Check "
                    + "that a node listens there, and that the address matches its --hostname and --port exactly."
                    + (peer.Contains("://", StringComparison.Ordinal) ? ""
                        : $" For an application, include the name of its actor system: akka.tcp://SYSTEM@{peer}."));
        }
        catch (ObjectDisposedException) when (node is not null)
        {
            throw HostException.Failed(await node.EndAsync());
        }
        finally
        {
            if (node is not null) await node.LeaveSilentlyAsync();
        }
        return ExitCodes.Done;
    }

    /// <summary>
    /// Appends the messages that are already available, before the node connects. After connecting, the peer requests
    /// only messages that it has not seen, so any message that it does not request is a duplicate. The messages
    /// must fit into the node's log, because a node without a peer evicts the oldest ones.
    /// </summary>
    private async Task AppendInitialMessages(Flood flood, ChannelReader<OutgoingMessage> messages)
    {
        _flood = flood;
        foreach (var message in _initialMessages) await Append(message);
        var bytes = _initialMessages.Sum(ReadAheadQueue.SizeOf);
        while (_initialMessages.Count < TransientNode.Capacity && messages.TryPeek(out var next))
        {
            bytes += ReadAheadQueue.SizeOf(next);
            if (bytes > flood.Settings.CapacityBytes && _initialMessages.Count > 0) return;
            if (await Append(await messages.ReadAsync())) _initialMessages.Add(next);
        }
    }

    /// <summary>
    /// Appends a message. If the node drops it as a duplicate of an identical message, appends it again with
    /// deduplication turned off. Returns false if the message is a line of an input file and is rejected.
    /// </summary>
    private async Task<bool> Append(OutgoingMessage message)
    {
        try
        {
            while (true)
            {
                switch (await AppendOnce(message))
                {
                    case Rejected { Rejection: { Reason: RejectReason.Leaving or RejectReason.Failed } end }:
                        throw new ObjectDisposedException(_flood!.Name, end.Message);
                    case Rejected rejected:
                        throw HostException.Failed($"the message was not accepted: {rejected.Rejection.Message}");
                    case Appended { IsNew: true }:
                        return true;
                }
                message = DeduplicationBypass.Of(message)
                    ?? throw HostException.Failed(DeduplicationBypass.CannotRepeatError);
            }
        }
        catch (HostException e) when (_rejectedLines is not null)
        {
            _rejectedLines.Add(message.Line, e.Message, e.ExitCode);
            return false;
        }
    }

    private Task<AppendResult> AppendOnce(OutgoingMessage message)
    {
        try
        {
            return message.AppendTo(_flood!);
        }
        catch (Exception e) when (e is ArgumentException or JsonException)
        {
            throw HostException.Usage($"the message cannot be sent: {ExceptionFormatter.Of(e)}", e);
        }
    }

    /// <summary>
    /// Handles the messages that were appended before connecting and that the peer did not request, because it had seen
    /// the same content before. If all of them were duplicates, they are sent again with new ids. If only some were, a
    /// warning is printed.
    /// </summary>
    private async Task ResendDuplicates(string address, CancellationToken deadline)
    {
        while (true)
        {
            var sent = _initialMessages.Count(message => message.Key is null);
            var requested = (await _flood!.PeersAsync()).Sum(linked => linked.Forwarded);
            if (requested >= sent) return;
            if (requested > 0)
            {
                StandardError.WriteLine(
                    $"flood: {sent - requested} of {sent} messages were sent before. This flood delivers equal values "
                    + "once, unless all of its nodes are started with --message-id sequence.");
                return;
            }
            for (var i = 0; i < _initialMessages.Count; i++)
                if (_initialMessages[i].Key is null)
                    _initialMessages[i] = DeduplicationBypass.Of(_initialMessages[i])
                        ?? throw HostException.Failed(DeduplicationBypass.CannotRepeatError);
            foreach (var linked in await _flood.PeersAsync()) await _flood.DisconnectAsync(linked.Id);
            foreach (var message in _initialMessages.Where(message => message.Key is null)) await Append(message);
            await _flood.ConnectAsync(address, cancellation: deadline);
            await WaitForAck(deadline);
        }
    }

    /// <summary>Waits until the peer has acknowledged all messages, across reconnects.</summary>
    private async Task WaitForAck(CancellationToken deadline)
    {
        while (true)
        {
            await _flood!.WhenConnectedAsync(1, deadline);
            var peers = (await _flood.FlushAsync(deadline)).Peers;
            if (peers.Any(flushed => flushed.Outcome == FlushOutcome.Taken)) return;
            if (peers.Any(flushed => flushed.Outcome == FlushOutcome.Skipped))
                throw HostException.Failed($"{peer} does not accept messages of this size (flood.max-message-size).");
        }
    }
}
