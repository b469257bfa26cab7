using FloodActors.Host.Terminal;

namespace FloodActors.Host.Tests.Terminal;

public sealed class LineEditorTests
{
    private readonly LineEditor _editor = new(["/peers", "/data", "/disconnect ", "/quit"]);

    [Fact]
    public void Key_presses_insert_and_delete_text_at_the_caret()
    {
        Type("helo");
        Press(ConsoleKey.LeftArrow);
        Type("l");
        Press(ConsoleKey.Home);
        Type("> ");
        Press(ConsoleKey.End);
        Type("!?");
        Press(ConsoleKey.Backspace);
        Assert.Equal(("> hello!", 8), _editor.View(80));
        Press(ConsoleKey.Home);
        Press(ConsoleKey.Delete);
        Control(ConsoleKey.F);
        Control(ConsoleKey.K);
        Assert.Equal((" ", 1), _editor.View(80));
    }

    [Fact]
    public void Control_W_deletes_the_previous_word_and_Control_U_deletes_to_the_start_of_the_line()
    {
        Type("one two  three");
        Control(ConsoleKey.W);
        Assert.Equal("one two  ", _editor.Text);
        Press(ConsoleKey.LeftArrow, ConsoleModifiers.Control);
        Assert.Equal(4, _editor.View(80).Caret);
        Control(ConsoleKey.U);
        Assert.Equal(("two  ", 0), _editor.View(80));
        Press(ConsoleKey.RightArrow, ConsoleModifiers.Alt);
        Assert.Equal(3, _editor.View(80).Caret);
    }

    [Fact]
    public void Caret_moves_by_grapheme_clusters()
    {
        Type("a👩‍👩‍👧e\u0301z");
        for (var i = 0; i < 3; i++) Press(ConsoleKey.LeftArrow);
        Assert.Equal(1, _editor.View(80).Caret);
        Press(ConsoleKey.Delete);
        Press(ConsoleKey.Delete);
        Assert.Equal("az", _editor.Text);
    }

    [Fact]
    public void History_recalls_entered_lines_and_restores_the_draft()
    {
        Assert.Equal("first", Enter("first"));
        Enter("second");
        Enter("second");
        Type("draft");
        Press(ConsoleKey.UpArrow);
        Assert.Equal("second", _editor.Text);
        Press(ConsoleKey.UpArrow);
        Press(ConsoleKey.UpArrow);
        Assert.Equal("first", _editor.Text);
        Press(ConsoleKey.DownArrow);
        Press(ConsoleKey.DownArrow);
        Press(ConsoleKey.DownArrow);
        Assert.Equal("draft", _editor.Text);
    }

    [Fact]
    public void Long_input_line_scrolls_horizontally_to_keep_the_caret_visible()
    {
        Type("0123456789abcdef");
        Assert.Equal(("6789abcdef", 10), _editor.View(10));
        Press(ConsoleKey.Home);
        Assert.Equal(("0123456789", 0), _editor.View(10));
        Press(ConsoleKey.End);
        Press(ConsoleKey.LeftArrow);
        Assert.Equal(("56789abcde", 10), _editor.View(10));
    }

    [Fact]
    public void Wide_characters_count_for_two_columns()
    {
        Type("日本語");
        Assert.Equal(("日本語", 6), _editor.View(10));
        Assert.Equal(("本語", 4), _editor.View(5));
    }

    [Fact]
    public void Control_D_ends_the_input_on_an_empty_line_and_otherwise_deletes()
    {
        Type("ab");
        Press(ConsoleKey.Home);
        Assert.Equal(KeyPressResult.Changed, Control(ConsoleKey.D));
        Assert.Equal("b", _editor.Text);
        Control(ConsoleKey.D);
        Assert.Equal(KeyPressResult.EndOfInput, Control(ConsoleKey.D));
    }

    [Theory]
    [InlineData("/p", "/peers")]
    [InlineData("/d", "/d")]
    [InlineData("/di", "/disconnect ")]
    [InlineData("p", "p\t")]
    public void Tab_completes_an_unambiguous_command(string typed, string expected)
    {
        Type(typed);
        Press(ConsoleKey.Tab, keyChar: '\t');
        Assert.Equal(expected, _editor.Text);
    }

    [Fact]
    public void Control_characters_in_the_input_are_sanitized_for_display()
    {
        Type("a\u202Eb\tc\u001b");
        Assert.Equal("a\uFFFDb c", _editor.View(80).Shown);
    }

    [Fact]
    public void Alt_B_and_Alt_F_move_by_one_word_and_Alt_D_deletes_the_next_word()
    {
        Type("one two three");
        Press(ConsoleKey.B, ConsoleModifiers.Alt, 'b');
        Press(ConsoleKey.B, ConsoleModifiers.Alt, 'b');
        Assert.Equal(4, _editor.View(80).Caret);
        Press(ConsoleKey.D, ConsoleModifiers.Alt, 'd');
        Assert.Equal("one  three", _editor.Text);
        Press(ConsoleKey.F, ConsoleModifiers.Alt, 'f');
        Assert.Equal(10, _editor.View(80).Caret);
    }

    [Fact]
    public void Alt_Enter_inserts_a_line_break()
    {
        Type("one");
        Assert.Equal(KeyPressResult.Changed, Press(ConsoleKey.Enter, ConsoleModifiers.Alt, '\r'));
        Type("two");
        Assert.Equal(("one\u21B5two", 7), _editor.View(80));
        Assert.Equal("one\ntwo", Enter(""));
    }

    [Fact]
    public void Control_R_searches_the_history_by_substring()
    {
        foreach (var line in new[] { "deploy one", "hello", "deploy two" }) Enter(line);
        Type("draft");
        Control(ConsoleKey.R);
        Type("DEP");
        Assert.Equal(("deploy two", "search: DEP > "), (_editor.Text, _editor.Prompt));
        Control(ConsoleKey.R);
        Control(ConsoleKey.R);
        Assert.Equal("deploy one", _editor.Text);
        Press(ConsoleKey.Escape, keyChar: '\x1b');
        Assert.Equal(("draft", "> "), (_editor.Text, _editor.Prompt));
        Control(ConsoleKey.R);
        Type("hel");
        Press(ConsoleKey.End);
        Type("!");
        Assert.Equal("hello!", _editor.Text);
    }

    [Fact]
    public void History_persists_across_runs_except_lines_that_start_with_a_space()
    {
        using var folder = new TempFolder();
        var file = new HistoryFile(Path.Combine(folder.Path, "flood", "history"));
        var first = new LineHistory(3, file);
        foreach (var line in new[] { "one", " secret", "two\nrows \\n", "three", "four", "five", "six" })
            first.Add(line);
        var second = new LineHistory(3, file);
        Assert.Equal(["six", "five", "four", null], Enumerable.Range(0, 4).Select(_ => second.Older("")));
        second.Add("two\nrows \\n");
        Assert.Equal(["two\nrows \\n"], file.Read(1));
        Assert.Single(File.ReadAllLines(Path.Combine(folder.Path, "flood", "history")));
        // The history contains messages, so other users must not be able to read it.
        if (OperatingSystem.IsWindows()) return;
        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute,
            File.GetUnixFileMode(folder.PathOf("flood")));
    }

    private string Enter(string text)
    {
        Type(text);
        Assert.Equal(
            KeyPressResult.Entered,
            _editor.Press(new ConsoleKeyInfo('\r', ConsoleKey.Enter, false, false, false), out var entered));
        return entered;
    }

    private void Type(string text)
    {
        foreach (var c in text) _editor.Press(new ConsoleKeyInfo(c, ConsoleKey.None, false, false, false), out _);
    }

    private KeyPressResult Control(ConsoleKey key) =>
        Press(key, ConsoleModifiers.Control, (char)(key - ConsoleKey.A + 1));

    private KeyPressResult Press(ConsoleKey key, ConsoleModifiers modifiers = default, char keyChar = '\0') =>
        _editor.Press(
            new ConsoleKeyInfo(keyChar, key, modifiers.HasFlag(ConsoleModifiers.Shift),
                modifiers.HasFlag(ConsoleModifiers.Alt), modifiers.HasFlag(ConsoleModifiers.Control)),
            out _);
}
