using System.Text;
using System.Threading.Channels;
using FloodActors.AspNetCore.Input;
using FloodActors.Host.Input;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Commands;

/// <summary>The message sources of <c>flood send</c>.</summary>
internal static class SendCommandInputReader
{
    /// <summary>The argument that selects standard input.</summary>
    public const string StandardInputArgument = "-";

    /// <summary>The maximum allowed value of <c>flood.max-message-size</c>.</summary>
    private const int MaxBytes = 256 << 20;

    /// <summary>Returns a channel that contains a single message.</summary>
    public static ChannelReader<OutgoingMessage> FromMessage(OutgoingMessage message)
    {
        var messages = Channel.CreateBounded<OutgoingMessage>(1);
        messages.Writer.TryWrite(message);
        messages.Writer.Complete();
        return messages.Reader;
    }

    /// <summary>Streams the lines of a file as they arrive, because the file may be a pipe that stays open.</summary>
    /// <param name="path">The input file.</param>
    /// <param name="toMessage">Converts a line to a message, or returns null to skip the line.</param>
    /// <param name="rejectedLines">Collects the invalid lines.</param>
    /// <exception cref="HostException">The file cannot be opened.</exception>
    public static ChannelReader<OutgoingMessage> FromLines(
        string path, Func<string, OutgoingMessage?> toMessage, RejectedInputLines rejectedLines)
    {
        var stream = Open(path);
        var messages = new ReadAheadQueue();
        var reading = new Thread(() => ReadAll(stream, path, toMessage, rejectedLines, messages))
        {
            IsBackground = true,
            Name = "lines",
        };
        reading.Start();
        return messages;
    }

    /// <summary>Reads all of standard input as one string, without the final line ending.</summary>
    /// <exception cref="HostException">The input is too long or is not valid text.</exception>
    public static async Task<string> ReadStandardInput()
    {
        using var input = TextInput.Open(Console.OpenStandardInput());
        var (all, buffer) = (new StringBuilder(), new char[64 << 10]);
        while (await input.ReadAsync(buffer) is var count and > 0)
        {
            if (all.Append(buffer, 0, count).Length > MaxBytes)
                throw HostException.Usage(
                    $"standard input is longer than {MaxBytes} bytes, the upper limit of flood.max-message-size.");
        }
        var text = all.ToString();
        return TextInput.ProblemWithStart(text, input) is { } problem
            ? throw HostException.Usage($"standard input {problem}.")
            : text switch { [.. var rest, '\r', '\n'] => rest, [.. var rest, '\n'] => rest, _ => text };
    }

    private static Stream Open(string path)
    {
        if (path == StandardInputArgument) return Console.OpenStandardInput();
        try
        {
            return File.OpenRead(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw HostException.Usage(
                $"--file {path} cannot be read: {ExceptionFormatter.OfFile(path, e)}", e);
        }
    }

    private static void ReadAll(
        Stream stream, string path, Func<string, OutgoingMessage?> toMessage, RejectedInputLines rejectedLines,
        ReadAheadQueue messages)
    {
        try
        {
            foreach (var line in LineReader.Read(stream, MaxBytes))
            {
                rejectedLines.LinesRead = line.Number;
                if (Read(line, toMessage, rejectedLines) is { } message)
                    messages.Add(message with { Line = line.Number });
            }
            messages.Complete();
        }
        catch (IOException e)
        {
            messages.Complete(HostException.Usage($"--file {path} cannot be read to its end: {e.Message}", e));
        }
    }

    private static OutgoingMessage? Read(
        InputLine line, Func<string, OutgoingMessage?> toMessage, RejectedInputLines rejectedLines)
    {
        var problem = line.Problem ?? (line.Size > MaxBytes ? $"is longer than {MaxBytes} bytes" : null);
        try
        {
            if (problem is null) return toMessage(line.Text);
            rejectedLines.Add(line.Number, $"it {problem}.", ExitCodes.Usage);
        }
        catch (HostException e)
        {
            rejectedLines.Add(line.Number, e.Message, e.ExitCode);
        }
        return null;
    }
}
