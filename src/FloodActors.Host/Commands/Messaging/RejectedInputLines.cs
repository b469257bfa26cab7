using FloodActors.Host.Output;

namespace FloodActors.Host.Commands;

/// <summary>
/// Reports the input lines that cannot be sent. The remaining lines are still sent; the command then fails and reports
/// the number of skipped lines.
/// </summary>
/// <param name="path">The input file.</param>
internal sealed class RejectedInputLines(string path)
{
    /// <summary>
    /// Limits the lines reported individually, so that a file in the wrong format does not fill the terminal.
    /// </summary>
    private const int MaxReportedLines = 20;

    private readonly Lock _gate = new();
    private int _count;
    private int _exitCode;

    public long LinesRead { get; set; }

    /// <summary>Records a rejected line.</summary>
    /// <param name="line">The line number.</param>
    /// <param name="why">The reason, as a sentence fragment.</param>
    /// <param name="exitCode">The exit code for this failure. The program exits with the highest code.</param>
    public void Add(long line, string why, int exitCode)
    {
        lock (_gate)
        {
            _exitCode = Math.Max(_exitCode, exitCode);
            if (++_count <= MaxReportedLines) StandardError.WriteLine($"flood: --file {path}, line {line}: {why}");
            else if (_count == MaxReportedLines + 1)
                StandardError.WriteLine("flood: further rejected lines are counted but not listed.");
        }
    }

    /// <exception cref="HostException">At least one line was rejected.</exception>
    public void ThrowIfAny()
    {
        lock (_gate)
            if (_count > 0)
                throw new HostException(
                    _exitCode,
                    $"--file {path}: {Plural.Count(_count, "line")} {Plural.Form(_count, "was", "were")} skipped, and "
                        + (_count == LinesRead ? "nothing was sent." : "all others were sent."));
    }
}
