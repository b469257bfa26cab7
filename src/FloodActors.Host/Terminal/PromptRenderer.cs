using System.Globalization;
using System.Text;
using FloodActors.Host.Output;
using FloodActors.Hosting.Admin;

namespace FloodActors.Host.Terminal;

/// <summary>
/// Keeps the input line in the terminal's last row and prints all output above it. A single write erases the row,
/// prints the output and redraws the row.
/// </summary>
internal sealed class PromptRenderer(Stream terminal, Func<int> width, LineEditor editor)
{
    private const string ClearRow = "\r\x1b[J";

    private readonly object _gate = new();
    private readonly MemoryStream _frame = new();
    private bool _isShown;

    /// <summary>Draws the prompt.</summary>
    public void Start()
    {
        lock (_gate)
        {
            _isShown = true;
            Send(KeyReader.EnableBracketedPaste + Row());
        }
    }

    /// <summary>Redraws the prompt after the process resumes from Ctrl-Z.</summary>
    public void Redraw()
    {
        lock (_gate)
        {
            if (_isShown) Send(KeyReader.EnableBracketedPaste + ClearRow + Row());
        }
    }

    /// <summary>Shows the topic in the prompt; an empty string means no topic.</summary>
    public void ShowTopic(string topic)
    {
        lock (_gate)
        {
            editor.Topic = topic;
            if (_isShown) Send(ClearRow + Row());
        }
    }

    /// <summary>Removes the prompt permanently.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            if (!_isShown) return;
            _isShown = false;
            Send(ClearRow + KeyReader.DisableBracketedPaste);
        }
    }

    /// <summary>Prints complete lines above the input prompt.</summary>
    public void Above(ReadOnlySpan<byte> lines)
    {
        lock (_gate)
        {
            if (_isShown) Add(ClearRow);
            _frame.Write(lines);
            Send(_isShown ? Row() : "");
        }
    }

    /// <summary>Hides the prompt while the action prints whole lines to the same terminal.</summary>
    public void Above(Action print)
    {
        lock (_gate)
        {
            if (_isShown) Send(ClearRow);
            print();
            if (_isShown) Send(Row());
        }
    }

    /// <summary>Applies a key. A finished line stays on the screen above the prompt.</summary>
    /// <param name="key">The pressed key.</param>
    /// <param name="draw">Whether to redraw. Pass false while more keys are buffered.</param>
    /// <param name="entered">The finished line.</param>
    public KeyPressResult Press(ConsoleKeyInfo key, bool draw, out string entered)
    {
        lock (_gate)
        {
            var prompt = editor.Prompt;
            var edit = editor.Press(key, out entered);
            if (edit == KeyPressResult.None || (edit == KeyPressResult.Changed && !draw)) return edit;
            Add(edit == KeyPressResult.ClearScreen ? "\x1b[H\x1b[2J" : ClearRow);
            if (edit == KeyPressResult.Entered && !string.IsNullOrWhiteSpace(entered))
                Add($"{prompt}{TerminalSanitizer.Lines(entered)}\n");
            Send(Row());
            return edit;
        }
    }

    /// <summary>Inserts pasted text, including line breaks.</summary>
    public void Paste(string text)
    {
        lock (_gate)
        {
            editor.Insert(text);
            Send(ClearRow + Row());
        }
    }

    /// <summary>A stream that prints above the prompt. Only whole lines may be written to it.</summary>
    public Stream AsStream() => new AbovePromptOutputStream(this);

    private string Row()
    {
        // Leave the last column empty, because terminals differ in where they put the cursor after it.
        var prompt = editor.Prompt;
        var before = TerminalCapabilities.Cells(prompt);
        var (shown, caret) = editor.View(Math.Max(1, width() - before - 1));
        return string.Create(CultureInfo.InvariantCulture, $"{prompt}{shown}\r\x1b[{before + caret}C");
    }

    private void Add(string text) => _frame.Write(Encoding.UTF8.GetBytes(text));

    private void Send(string end)
    {
        Add(end);
        try
        {
            terminal.Write(_frame.GetBuffer().AsSpan(0, (int)_frame.Length));
            terminal.Flush();
        }
        finally
        {
            _frame.SetLength(0);
            if (_frame.Capacity > 1 << 20) _frame.Capacity = 0;
        }
    }

    private sealed class AbovePromptOutputStream(PromptRenderer screen) : WriteOnlyStream
    {
        public override void Write(ReadOnlySpan<byte> buffer) => screen.Above(buffer);
    }
}
