using FloodActors.Host.Output;

namespace FloodActors.Host.Input;

/// <summary>
/// Runs input lines that are slash commands and appends all other lines. Must be called from a single thread.
/// </summary>
internal sealed class InputLineDispatcher(
    Flood flood, InputLinePublisher appender, SlashCommands commands, INodeOutput output)
{
    private readonly int _limit = flood.Settings.MaxMessageSize;

    /// <summary>Reads a stream to its end. The node keeps running afterwards.</summary>
    /// <param name="stream">Standard input.</param>
    /// <param name="keepEmpty">Whether a blank line is a message. At a terminal, blank lines are unintentional.</param>
    public void ReadAll(Stream stream, bool keepEmpty)
    {
        // Allow one byte more than the message size limit, because "//text" is sent as "/text".
        foreach (var (number, text, size, problem) in LineReader.Read(stream, _limit + 1))
        {
            if (problem is not null) Reject($"Line {number} {problem}.");
            else if (size - (text.StartsWith("//", StringComparison.Ordinal) ? 1 : 0) > _limit)
                Reject($"Line {number} is {size} bytes long, and flood.max-message-size is {_limit}.");
            else if (keepEmpty || !string.IsNullOrWhiteSpace(text)) Handle(text);
        }
        appender.Complete();
    }

    /// <summary>Handles a typed or decoded line.</summary>
    public void Handle(string line)
    {
        if (line.StartsWith("//", StringComparison.Ordinal))
        {
            appender.Append(line[1..]);
        }
        else if (line.StartsWith('/'))
        {
            appender.WaitUntilReported();
            commands.Run(line).GetAwaiter().GetResult();
        }
        else
        {
            appender.Append(line);
        }
    }

    private void Reject(string reason)
    {
        appender.WaitUntilReported();
        output.Rejected(reason);
    }
}
