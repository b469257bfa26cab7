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
    /// <exception cref="HostException">The input is too long or is not valid UTF-8.</exception>
    public static async Task<string> ReadStandardInput()
    {
        var input = Utf8InputConverter.AsUtf8(Console.OpenStandardInput());
        using var bytes = new MemoryStream();
        var buffer = new byte[64 << 10];
        while (await input.ReadAsync(buffer) is var count and > 0)
        {
            bytes.Write(buffer, 0, count);
            if (bytes.Length > MaxBytes)
                throw HostException.Usage(
                    $"standard input is longer than {MaxBytes} bytes, the upper limit of flood.max-message-size.");
        }
        var length = (int)bytes.Length;
        if (length > 0 && bytes.GetBuffer()[length - 1] == '\n') length--;
        if (length > 0 && length < bytes.Length && bytes.GetBuffer()[length - 1] == '\r') length--;
        return Utf8InputConverter.TextOf(bytes.GetBuffer().AsSpan(0, length)) ?? throw HostException.Usage(
            "standard input is not valid UTF-8.");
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
            using var closing = stream;
            var reader = new LineReader(stream, MaxBytes);
            long number = 0;
            while (reader.Read() is { } line)
            {
                number++;
                if (Read(line, number, toMessage, rejectedLines) is not { } message) continue;
                messages.Add(message with { Line = number });
            }
            messages.Complete();
        }
        catch (IOException e)
        {
            messages.Complete(HostException.Usage($"--file {path} cannot be read to its end: {e.Message}", e));
        }
    }

    private static OutgoingMessage? Read(
        InputLine line, long number, Func<string, OutgoingMessage?> toMessage, RejectedInputLines rejectedLines)
    {
        var text = Utf8InputConverter.TextOf(line.Bytes.Span);
        try
        {
            if (line.Size <= MaxBytes && text is not null) return toMessage(text);
            rejectedLines.Add(
                number,
                line.Size > MaxBytes ? $"it is longer than {MaxBytes} bytes." : $"it {Utf8InputConverter.NotUtf8}.",
                ExitCodes.Usage);
        }
        catch (HostException e)
        {
            rejectedLines.Add(number, e.Message, e.ExitCode);
        }
        return null;
    }
}
