using System.Diagnostics;
using System.Globalization;
using System.Threading.Channels;

namespace FloodActors.Host.Demo;

/// <summary>The parent's handle to a child process of the demo.</summary>
internal sealed class DemoChildProcessHandle : IDisposable
{
    private readonly Process _process;
    private readonly Channel<string> _replies = Channel.CreateUnbounded<string>();
    private readonly Action _progressed;
    private int _messageCount;

    public DemoChildProcessHandle(int index, DemoOptions options, Action progressed)
    {
        _progressed = progressed;
        Name = $"node-{index + 1}";
        _process = Process.Start(Command(index, options))
            ?? throw HostException.Failed("the processes of the demo cannot be started.");
        _ = ReadAll();
    }

    public string Name { get; }

    /// <summary>
    /// The number of distinct messages that the child process has, according to its last progress report.
    /// </summary>
    public int MessageCount => Volatile.Read(ref _messageCount);

    public bool HasEnded => _process.HasExited;

    public Task Send(string line) => _process.StandardInput.WriteLineAsync(line);

    /// <summary>Waits for a reply that starts with <c>word</c>, and returns the remaining words.</summary>
    public async Task<string[]> ReadReply(string word, CancellationToken cancellation)
    {
        try
        {
            var line = (await _replies.Reader.ReadAsync(cancellation)).Split(' ');
            return line[0] == word ? line[1..]
                : throw HostException.Failed($"{Name} replied '{string.Join(' ', line)}' instead of '{word}'.");
        }
        catch (ChannelClosedException)
        {
            throw HostException.Failed(
                $"{Name} exited "
                    + $"unexpectedly{(_process.WaitForExit(1000) ? $" with exit code {_process.ExitCode}" : "")}.");
        }
    }

    /// <summary>Closes the child's standard input, and kills the child if it does not exit.</summary>
    public void Dispose()
    {
        try
        {
            _process.StandardInput.Close();
        }
        catch (IOException)
        {
            // The child exited before the buffered input was written.
        }
        if (!_process.WaitForExit(3000)) _process.Kill();
        _process.Dispose();
    }

    private async Task ReadAll()
    {
        await foreach (var output in _process.ReadAllLinesAsync())
        {
            var line = output.Content;
            if (output.StandardError)
            {
                await Console.Error.WriteLineAsync(line);
            }
            // A child that is killed may leave a partial last line.
            else if (line.StartsWith("held ", StringComparison.Ordinal)
                && int.TryParse(line.AsSpan(5), CultureInfo.InvariantCulture, out var count))
            {
                Volatile.Write(ref _messageCount, count);
                _progressed();
            }
            else
            {
                _replies.Writer.TryWrite(line);
            }
        }
        _replies.Writer.TryComplete();
        _progressed();
    }

    /// <summary>
    /// Builds the command that starts another instance of this program, directly or through <c>dotnet</c>.
    /// </summary>
    private static ProcessStartInfo Command(int index, DemoOptions options)
    {
        var program = Environment.ProcessPath
            ?? throw HostException.Failed("the path of this program is not known, so it cannot be started again.");
        var start = new ProcessStartInfo(program)
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        if (Path.GetFileNameWithoutExtension(program).Equals("dotnet", StringComparison.OrdinalIgnoreCase))
            start.ArgumentList.Add(Path.Combine(AppContext.BaseDirectory, "FloodActors.Host.dll"));
        foreach (var argument in new[] { DemoNode.Verb, "--index", $"{index}", "--nodes", $"{options.Nodes}",
            "--messages", $"{options.Messages}", "--size", $"{options.Size}" })
            start.ArgumentList.Add(argument);
        return start;
    }
}
